using Quicksilver.Client;

namespace Quicksilver.Samples.OrleansSilo;

/// <summary>A product, such as <c>fruit/apple</c>. It reads its key at every call.</summary>
public interface IProductGrain : IGrainWithStringKey
{
    /// <summary>Null if the product has no price.</summary>
    Task<string?> GetPriceAsync();
}

// snippet: orleans-read
public sealed class ProductGrain(IKeyspace prices) : Grain, IProductGrain
{
    public async Task<string?> GetPriceAsync() => (await prices.GetAsync(this.GetPrimaryKeyString()))?.Text;
}
// end snippet
