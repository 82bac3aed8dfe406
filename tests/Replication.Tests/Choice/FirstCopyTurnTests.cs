using Quicksilver.Model;

namespace Quicksilver.Replication.Tests;

/// <summary>Goal: one node of a new region copies over the WAN, and none waits for good. Method: what neighbours report, second by second.</summary>
public sealed class FirstCopyTurnTests
{
    /// <summary>The second at which eu-1 starts its own copy; null if it still waits after ten minutes.</summary>
    private static int? Start(string neighbours, Func<int, long?> received, Func<int, bool>? isPaused = null)
    {
        var turn = new FirstCopyTurn(NodeId.Parse("eu-1"), TimeSpan.Zero);
        var nodes = neighbours.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(name => NodeId.Parse(name)).ToList();
        return Enumerable.Range(0, 600).Select(second => (int?)second).FirstOrDefault(
            second => turn.Awaited(
                [.. nodes.Select(node => (node, received(second!.Value)))], TimeSpan.FromSeconds(second!.Value),
                isPaused?.Invoke(second.Value) == true ? nodes : []) is null);
    }

    [Fact]
    public void A_node_alone_starts_at_once_and_of_several_the_first_by_name() =>
        Assert.Equal([0, 2, 6], new[] { Start("", _ => null), Start("eu-2", _ => null), Start("eu-0 eu-2", _ => null) });

    [Fact]
    public void A_copy_that_advances_is_awaited_also_at_a_later_node() => Assert.Null(Start("eu-2", second => second < 1 ? null : second));

    [Fact]
    public void A_copy_that_stalls_or_starts_again_and_again_is_not_awaited() =>
        Assert.Equal([39, 39], new[] { Start("eu-0", second => Math.Min(second, 9)), Start("eu-0", second => second % 10) });

    [Fact]
    public void An_installation_is_awaited_however_long_it_takes_but_not_its_repetitions() =>
        Assert.Equal(
            [null, 49], new[] { Start("eu-0", _ => 9, second => second >= 10), Start("eu-0", _ => 9, second => second / 10 % 2 == 1) });
}
