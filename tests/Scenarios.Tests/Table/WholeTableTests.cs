namespace Quicksilver.Scenarios.Tests.Table;

/// <summary>
/// Goal: that of <see cref="NodeTableTests"/>, for every cell. Method: the same, alone. Its calls have a deadline of one second, which
/// they can miss for half a minute beside other soak tests.
/// </summary>
[Collection(Alone.Name)]
public sealed class WholeTableTests
{
    internal const string Filter = "QS_CELLS";
    internal const string Limited = "QS_LIMITED";

    /// <summary>With <c>QS_CELLS</c>, only the cells whose names contain its text. <c>QS_LIMITED</c> limits the certificates.</summary>
    [Fact(Explicit = true)]
    public Task Every_cell_is_answered_by_the_rules()
    {
        var filter = Environment.GetEnvironmentVariable(Filter) ?? "";
        return NodeTableTests.RunAsync(
            [.. Cell.All.Where(cell => cell.ToString().Contains(filter, StringComparison.Ordinal))],
            isLimited: Environment.GetEnvironmentVariable(Limited) is not null);
    }
}
