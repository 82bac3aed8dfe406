using Grpc.Core;

public sealed class StoreService(Shop shop) : Store.StoreBase
{
    public override Task<Nothing> Browse(Nothing request, ServerCallContext context) => ServeAsync("Browse");

    public override Task<Nothing> Pay(Nothing request, ServerCallContext context) => ServeAsync("Pay");

    public override Task<Nothing> Ship(Nothing request, ServerCallContext context) => ServeAsync("Ship");

    public override Task<Nothing> Book(Nothing request, ServerCallContext context) => ServeAsync("Book");

    private async Task<Nothing> ServeAsync(string operation) =>
        await shop.ServeAsync(operation) ? new() : throw new RpcException(new(StatusCode.PermissionDenied, ""));
}
