using Quicksilver.Client;

namespace Quicksilver.Samples.OrleansSilo;

/// <summary>The products below a prefix, such as <c>fruit</c>.</summary>
public interface IShelfGrain : IGrainWithStringKey
{
    /// <summary>The prices of one revision, by key.</summary>
    Task<Dictionary<string, decimal>> GetPricesAsync();
}

public sealed class ShelfGrain(ITable<decimal> prices) : Grain, IShelfGrain
{
    public Task<Dictionary<string, decimal>> GetPricesAsync()
    {
        var prefix = $"{this.GetPrimaryKeyString()}/";
        return Task.FromResult(prices.Current.Where(row => row.Key.StartsWith(prefix, StringComparison.Ordinal)).ToDictionary());
    }
}
