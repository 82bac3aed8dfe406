using Microsoft.AspNetCore.Mvc;

public sealed class ShopController(Shop shop) : Controller
{
    public Task<IActionResult> Browse() => ServeAsync("Browse");

    public Task<IActionResult> Pay() => ServeAsync("Pay");

    public Task<IActionResult> Ship() => ServeAsync("Ship");

    public Task<IActionResult> Book() => ServeAsync("Book");

    private async Task<IActionResult> ServeAsync(string operation) => await shop.ServeAsync(operation) ? Ok() : StatusCode(403);
}
