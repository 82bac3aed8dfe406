using Quicksilver.Client;

namespace Quicksilver.Samples.OrleansSilo;

/// <summary>A product, such as <c>fruit/apple</c>. It reads its price from the memory of its silo.</summary>
public interface IProductGrain : IGrainWithStringKey
{
    /// <summary>Null if the product has no price.</summary>
    Task<decimal?> GetPriceAsync();
}

// snippet: orleans-read
public sealed class ProductGrain(ITable<decimal> prices) : Grain, IProductGrain
{
    public Task<decimal?> GetPriceAsync() =>
        Task.FromResult<decimal?>(prices.Current.TryGetValue(this.GetPrimaryKeyString(), out var price) ? price : null);
}
// end snippet
