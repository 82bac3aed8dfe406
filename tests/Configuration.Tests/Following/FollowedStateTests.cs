using System.Text.Json;
using CsCheck;
using Microsoft.Extensions.Configuration;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: however two streams interleave with moves and restores, each state of the application is one that the hub had, and none goes
/// back within a history. Method: generated steps against a model of the hub. Each write adds a key that names its history, ring and revision.
/// </summary>
public sealed class FollowedStateTests
{
    private enum Step
    {
        Write,
        First,
        Second,
        Publish,
        ReopenFirst,
        ReopenSecond,
        ChangeRing,
        Restore,
    }

    [Fact]
    public void Each_state_is_one_of_the_hub_and_none_goes_back_within_a_history() =>
        Gen.Frequency((3, Gen.Int[0, (int)Step.Publish].Select(step => (Step)step)), (1, Gen.Enum<Step>())).Array[0, 80]
            .Sample(steps => new Model().Run(steps), iter: 2_000, threads: 1);

    /// <summary>A stream keeps delivering the history and ring in which it was opened, as a node does that lags.</summary>
    private sealed record Stream(int History, int Ring, long Revision, int Epoch);

    private sealed class Model
    {
        /// <summary>For each history: the history in which each of its revisions was written.</summary>
        private readonly List<List<int>> _histories = [[]];
        private (int History, long Revision) _handed;
        private int _ring;

        private int History => _histories.Count - 1;

        public void Run(Step[] steps)
        {
            var plan = SourcePlan.Of("flags", new QuicksilverConfigurationOptions { ConnectionString = "http://127.0.0.1:1" }, new ConfigurationBuilder());
            using var reports = new FollowerReports(plan, () => { });
            using var state = new FollowedState(plan, Check, reports, CancellationToken.None);
            var first = Load(state);
            var second = first;
            foreach (var step in steps)
            {
                switch (step)
                {
                    case Step.Write:
                        _histories[^1].Add(History);
                        break;
                    case Step.First when first.History != History:
                        first = Load(state);
                        break;
                    case Step.First when first.Ring != _ring:
                        var moved = first with { Ring = _ring, Revision = _histories[^1].Count };
                        first = state.ApplyFromFirst(Line(moved, KeysOf(first), KeysOf(moved), isMove: true)) ? moved : Resume(state, isFirst: true);
                        break;
                    case Step.First when Next(first) is { } next:
                        Assert.True(state.ApplyFromFirst(Line(next, KeysOf(first), KeysOf(next))));
                        first = next;
                        break;
                    case Step.Second when Next(second) is { } next:
                        state.ApplyFromSecond(Line(next, KeysOf(second), KeysOf(next)), second.Epoch);
                        second = next;
                        break;
                    case Step.Publish:
                        state.Publish();
                        break;
                    case Step.ReopenFirst:
                        first = Resume(state, isFirst: true);
                        break;
                    case Step.ReopenSecond:
                        second = Resume(state, isFirst: false);
                        break;
                    case Step.ChangeRing:
                        _ring = 1 - _ring;
                        break;
                    case Step.Restore:
                        _histories.Add(_histories[^1][..(_histories[^1].Count / 2)]);
                        break;
                }
            }

            state.Publish();
        }

        private Applied Check(KeyspaceState state)
        {
            var at = Parse(state.Cursor);
            Assert.Equal(KeysOf(at).Order(), state.Rows.Select(row => row.Key).Order());
            Assert.True((at.History, at.Revision).CompareTo(_handed) >= 0, $"{at} follows {_handed}.");
            _handed = (at.History, at.Revision);
            return new(state.Rows, null);
        }

        private Stream? Next(Stream at) => at.Revision < _histories[at.History].Count ? at with { Revision = at.Revision + 1 } : null;

        private string[] KeysOf(Stream at) => [.. _histories[at.History].Take((int)at.Revision).Select((history, i) => $"{history}.{at.Ring}.{i}")];

        private Stream Load(FollowedState state)
        {
            state.BeginFirst(isLoad: true);
            var (at, rows) = (new Stream(History, _ring, _histories[^1].Count, 0), new RowSet());
            var line = Line(at, [], KeysOf(at));
            line.ApplyTo(rows);
            state.Load(rows, line.Cursor, line.Revision);
            return at with { Epoch = state.Position.Epoch };
        }

        private static Stream Resume(FollowedState state, bool isFirst)
        {
            var position = isFirst ? state.BeginFirst(isLoad: false) : state.Position;
            return Parse(position.Cursor) with { Epoch = position.Epoch };
        }

        private static Stream Parse(string cursor) => JsonSerializer.Deserialize<Stream>(cursor)!;

        private static WatchLine Line(Stream at, string[] before, string[] after, bool isMove = false) => new(JsonSerializer.SerializeToElement(
            new Dictionary<string, object>
            {
                ["revision"] = at.Revision, ["cursor"] = JsonSerializer.Serialize(at), [isMove ? "moved" : "ordinary"] = true,
                ["changes"] = before.Except(after).Select(object (key) => new { delete = key })
                    .Concat(after.Except(before).Select(key => new { put = key, value = "", revision = at.Revision })).ToList(),
            }));
    }
}
