using System.Text;
using CsCheck;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: every change that the log retains can be undone, however old the value that it replaced. Method: random changes, truncations, restarts and repairs on a real
/// store, beside a list of what a dictionary had at each revision.
/// </summary>
public sealed class UndoPropertyTests
{
    private static readonly string[] s_keys = ["a", "ab", "abc", "ac", "b", "ba"];

    private static readonly Gen<(int What, int Key, int Other)> s_step = Gen.Select(Gen.Int[0, 24], Gen.Int[0, 5], Gen.Int[0, 5]);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public Task An_undo_to_any_retained_revision_equals_the_model() => CompareAsync(5);

    [Fact(Explicit = true)]
    public Task An_undo_to_any_retained_revision_equals_the_model_in_many_histories() => CompareAsync(50 * Soak.Rounds(10));

    private static Task CompareAsync(int histories) => s_step.Array[10, 50].SampleAsync(
        async steps =>
        {
            await using var hub = new UndoHub();
            var model = new Model(hub);
            foreach (var (what, key, other) in steps)
            {
                await model.DoAsync(what, s_keys[key], other);
            }

            await model.CompareAsync();
            await model.UndoEachAsync();
            hub.Truncate();
            Assert.Equal(0, hub.CountRows(KeptRows.Family));
        },
        iter: histories, threads: 1);

    private sealed class Model(UndoHub hub)
    {
        /// <summary>The keys at each revision. The keyspace was created at revision 1.</summary>
        private readonly List<Dictionary<string, string>> _states = [[], []];

        /// <summary>The first revision that can be gone back to.</summary>
        private long _first = 1;

        private long Now => _states.Count - 1;

        public async Task DoAsync(int what, string key, int other)
        {
            switch (what)
            {
                case < 5:
                    hub.Hub.Store.CutLog(new(Math.Max(1, Now + 1 - other)), Stop);
                    _first = Math.Max(_first, Now - other);
                    break;
                case 5:
                    KeptCut.Release(hub.Hub.Store, new(Math.Max(0, Now - other)), Stop);
                    _first = Math.Max(_first, Now - other);
                    break;
                case 6:
                    await hub.RestartAsync();
                    break;
                case 7:
                    await hub.ReplaceByCopyAsync();
                    break;
                case 8 or 9:
                    Apply([Mutation.DeletePrefix(key)]);
                    break;
                case 10:
                    Apply([Mutation.DeletePrefix(key), Put(s_keys[other])]);
                    break;
                case 11:
                    Apply([Put(key)], [Mutation.DeletePrefix(s_keys[other])], [Put(s_keys[other])]);
                    break;
                case 12 or 13 or 14:
                    Apply([Mutation.Delete(key)]);
                    break;
                default:
                    Apply([.. new[] { key, s_keys[other] }.Distinct().Select(Put)]);
                    break;
            }
        }

        private Mutation Put(string key) => Mutation.Put(key, Encoding.UTF8.GetBytes($"{key} after {Now}"));

        /// <summary>The transactions are one Raft entry, so one write batch.</summary>
        private void Apply(params Mutation[][] transactions)
        {
            var outcomes = hub.Hub.Apply([.. transactions.Select(mutations => hub.Commands.Transaction(HubStore.Flags, mutations))]);
            Assert.All(outcomes, outcome => Assert.Equal(CommitKind.Committed, outcome.Kind));
            foreach (var mutations in transactions)
            {
                var state = new Dictionary<string, string>(_states[^1]);
                foreach (var mutation in mutations)
                {
                    var changed = mutation.Key.ToString();
                    foreach (var key in s_keys.Where(key => mutation.Kind == MutationKind.DeletePrefix ? key.StartsWith(changed, StringComparison.Ordinal) : key == changed))
                    {
                        state.Remove(key);
                    }

                    if (mutation.Kind == MutationKind.Put)
                    {
                        state[changed] = Encoding.UTF8.GetString(mutation.Value.Span);
                    }
                }

                _states.Add(state);
            }
        }

        /// <summary>Before the first revision a read may fail, but must not be wrong.</summary>
        public async Task CompareAsync()
        {
            for (var at = 1; at <= Now; at++)
            {
                foreach (var key in s_keys)
                {
                    try
                    {
                        Assert.Equal((at, key, _states[at].GetValueOrDefault(key)), (at, key, (await hub.Flags.History.GetAsync(key, new(at), Stop))?.Text));
                    }
                    catch (QuicksilverException e) when (at < _first)
                    {
                        Assert.Equal(QuicksilverErrorCode.TooOld, e.Code);
                    }
                }
            }
        }

        /// <summary>Each undo also undoes those before it.</summary>
        public async Task UndoEachAsync()
        {
            for (var to = (int)Now; to >= _first; to--)
            {
                var plan = await hub.Flags.History.PlanUndoAsync(default, new(to), Stop);
                Assert.Empty(plan.Lost.Concat(plan.LostPrefixes));
                await hub.Flags.History.UndoAsync(plan, cancellation: Stop);
                Assert.Equal(s_keys.Select(_states[to].GetValueOrDefault), s_keys.Select(key => hub.Hub.Get(key)));
            }
        }
    }
}
