using Microsoft.AspNetCore.SignalR;

public sealed class ShopHub(Shop shop) : Hub
{
    public Task<bool> Browse() => ServeAsync("Browse");

    public Task<bool> Pay() => ServeAsync("Pay");

    public Task<bool> Ship() => ServeAsync("Ship");

    public Task<bool> Book() => ServeAsync("Book");

    private async Task<bool> ServeAsync(string operation) => await shop.ServeAsync(operation) ? true : throw new HubException("Refused.");
}
