namespace Quicksilver.Dashboard.Tests;

/// <summary>The values that a person has withdrawn, and that no person has asked for since. The absence of a key is a value too.</summary>
internal sealed class Withdrawals
{
    private readonly HashSet<(string Key, string? Value)> _withdrawn = [];

    public void Ask(Values wanted, IEnumerable<string> keys) => _withdrawn.ExceptWith(keys.Select(key => (key, wanted[key])));

    /// <summary>A person wants one value of a key in place of the others.</summary>
    public void Replace(string key, string? wanted, params IEnumerable<Values> unwanted)
    {
        _withdrawn.UnionWith(unwanted.Select(values => (key, values[key])));
        _withdrawn.Remove((key, wanted));
    }

    /// <param name="served">What the place may go back or catch up to, because its withdrawal has not passed the rings.</param>
    public void AssertNoneReturned(string place, Values before, Values after, Values? served = null)
    {
        foreach (var key in before.DifferenceTo(after).Where(key => served is null || served[key] != after[key]))
        {
            Assert.False(_withdrawn.Contains((key, after[key])), $"The withdrawn value '{after[key] ?? "(absent)"}' of {key} has returned to {place}.");
        }
    }
}
