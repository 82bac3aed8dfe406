using Microsoft.AspNetCore.SignalR;

/// <summary>SignalR runs the body of a stream after its filters have returned.</summary>
public sealed class ShopHub(Shop shop) : Hub
{
    public IAsyncEnumerable<bool> Browse() => ServeAsync("Browse");

    public IAsyncEnumerable<bool> Pay() => ServeAsync("Pay");

    private async IAsyncEnumerable<bool> ServeAsync(string operation)
    {
        yield return await shop.ServeAsync(operation);
    }
}
