namespace Quicksilver.Samples.Shop;

/// <summary>The section <c>Shop</c> of the configuration.</summary>
internal sealed class ShopSettings
{
    public string Banner { get; set; } = "";

    public decimal Price { get; set; }
}
