using System.Text;
using CsCheck;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: each state of the application is one that the follower has published, and a rejected one is never called served. Method:
/// generated steps against a model of the keys.
/// </summary>
public sealed class FollowedStateTests
{
    private static readonly string[] s_keys = ["a", "a/b", "a/c", "b", "\u00e4"];

    private enum Step
    {
        Put,
        Delete,
        DeletePrefix,
        PutKeyThatIsNoText,
        Publish,
        Load,
        ChangeVerdict,
        ApplyAgain,
    }

    [Fact]
    public void The_application_gets_only_published_states_and_serves_only_those_that_it_accepts() =>
        Gen.Select(Gen.Enum<Step>(), Gen.Int[0, s_keys.Length - 1].Select(i => s_keys[i])).Array[0, 60].Sample(steps => new Model().Run(steps), iter: 1_000, threads: 1);

    private sealed class Model
    {
        private readonly SortedDictionary<string, string> _keys = new(StringComparer.Ordinal);
        private (long Revision, string Keys)? _published;
        private long _revision = 1;
        private bool _rejects;
        private bool _isRejected;
        private string? _handed;

        public void Run((Step Step, string Key)[] steps)
        {
            var plan = SourcePlan.Of("flags", new QuicksilverConfigurationOptions { ConnectionString = ConnectionSettings.None }, new ConfigurationBuilder());
            using var state = new FollowedState(Check, new(plan), cache: null);
            var (rows, served) = (new TextRows(state), -1L);
            foreach (var (step, key) in steps)
            {
                var bytes = Encoding.UTF8.GetBytes(key);
                _revision++;
                switch (step)
                {
                    case Step.Put:
                        rows.Apply(BlockOf(bytes, RowState.Found, _keys[key] = $"{_revision}"), endsRevision: true);
                        break;
                    case Step.Delete:
                        _keys.Remove(key);
                        rows.Apply(BlockOf(bytes, RowState.Absent), endsRevision: true);
                        break;
                    case Step.DeletePrefix:
                        _keys.Keys.Where(other => other.StartsWith(key, StringComparison.Ordinal)).ToList().ForEach(other => _keys.Remove(other));
                        rows.Apply(BlockOf(bytes, RowState.PrefixDeleted), endsRevision: true);
                        break;
                    case Step.PutKeyThatIsNoText:
                        rows.Apply(BlockOf([.. bytes, 0xFF], RowState.Found), endsRevision: true);
                        break;
                    case Step.Publish:
                        _published = (_revision, string.Join(' ', _keys.Select(pair => $"{pair.Key}={pair.Value}")));
                        var cursor = new WatchCursor(ClusterUuid.Read("0123456789abcdef"u8), new(7), new(LogId.Main, new(1, 2), new(_revision)));
                        Assert.True(rows.PublishAsync(new(cursor, PublicationKind.Change), default).AsTask().IsCompletedSuccessfully);
                        break;
                    case Step.Load:
                        _keys.Clear();
                        rows.Dispose();
                        rows = new(state);
                        break;
                    case Step.ChangeVerdict:
                        _rejects = !_rejects;
                        break;
                    case Step.ApplyAgain:
                        state.ApplyAgainIf(() => true);
                        break;
                }

                served = _isRejected ? served : _published?.Revision ?? -1;
                Assert.Equal((_published?.Keys, served, _isRejected), (_handed, state.Served, state.Problem is not null));
            }

            rows.Dispose();
        }

        private Applied Check(KeyspaceState state)
        {
            (_handed, _isRejected) = (string.Join(' ', state.Rows.Select(row => $"{row.Key}={row.Text}")), _rejects);
            Assert.Equal(_published, (state.Revision, _handed));
            return _rejects ? new(null, "It is rejected.") : new(state.Rows, null);
        }

        private RowBlock BlockOf(byte[] key, RowState state, string value = "")
        {
            var writer = new ByteWriter(64);
            writer.WriteVarint(1);
            writer.WriteBytes(key);
            if (state == RowState.Found)
            {
                ReadBlocks.WriteFound(writer, new(new(_revision), default, default, Encoding.UTF8.GetBytes(value)));
            }
            else
            {
                ReadBlocks.WriteWithout(writer, state);
            }

            return new(writer.WrittenMemory, IsPage: false, IsWhole: true);
        }
    }
}
