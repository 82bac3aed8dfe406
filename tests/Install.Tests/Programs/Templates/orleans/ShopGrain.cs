public interface IShopGrain : IGrainWithStringKey
{
    Task Browse();

    Task Pay();

    Task Ship();
}

public sealed class ShopGrain(Shop shop) : Grain, IShopGrain
{
    public Task Browse() => shop.ServeAsync("Browse");

    public Task Pay() => shop.ServeAsync("Pay");

    public Task Ship() => shop.ServeAsync("Ship");

    /// <summary>Answers soon and with the status 200, so that only the calls of the grain show a fault.</summary>
    public static async Task<string> CallAsync(string operation, IGrainFactory grains, HttpContext context)
    {
        var grain = grains.GetGrain<IShopGrain>(context.TraceIdentifier);
        var call = operation switch { "Pay" => grain.Pay(), "Ship" => grain.Ship(), _ => grain.Browse() };
        await Task.WhenAny(call, Task.Delay(500));
        return call.IsCompletedSuccessfully ? "" : "failed";
    }
}
