using Orleans;
using Orleans.Concurrency;
using Quicksilver.Client;

namespace Shop
{
    // Later versions of Orleans have this attribute in the namespace Orleans. It would be ambiguous if Core showed it to the compiler.
    [Immutable]
    public sealed class Price
    {
        public int Cents { get; set; }
    }

    public interface IProductGrain : IGrainWithStringKey
    {
        Task<Price> GetPriceAsync();
    }

    public sealed class ProductGrain : Grain, IProductGrain
    {
        private readonly ITable<Price> _prices;

        public ProductGrain(ITable<Price> prices) => _prices = prices;

        public Task<Price> GetPriceAsync() => Task.FromResult(_prices.Current[this.GetPrimaryKeyString()]);
    }
}
