using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;
using Orleans.Storage;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: each identity of a connection string works for the client, and a grain can pass on and store what the client really returns.
/// Method: a secured node, and the serializers of a silo.
/// </summary>
public sealed class ClientInSiloTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private string Administrator => $"Gateway={node.Gateway};Certificate={node.PathOf("ca/admin.pem")}";

    [Theory]
    [InlineData("certificate")]
    [InlineData("credentials")]
    [InlineData("secret")]
    public async Task The_client_connects_with_the_identity_of_the_connection_string(string kind)
    {
        await node.PutAsync(kind, ("a", "1"));
        await File.WriteAllTextAsync(node.PathOf(kind), await node.QsAsync("access", "add", kind, "--read", kind));
        var secret = (await node.QsAsync("access", "secret", "add", kind)).Trim();
        using var silo = Build(kind switch
        {
            "credentials" => $"https://127.0.0.1:{node.Port};Credentials={node.PathOf(kind)}",
            "secret" => $"https://127.0.0.1:{node.Port};Secret={secret};Authority={node.PathOf("ca/ca.pem")}",
            _ => Administrator,
        });

        Assert.Equal("1", (await silo.Services.GetRequiredService<IQuicksilverClient>().Keyspace(kind).GetAsync("a"))!.Text);
    }

    [Fact]
    public async Task Results_and_exceptions_cross_grain_calls_and_grain_storage()
    {
        await node.PutAsync("results", ("a", "1"), ("b", "2"));
        using var silo = Build(Administrator);
        var client = silo.Services.GetRequiredService<IQuicksilverClient>();
        var (calls, storage) = (silo.Services.GetRequiredService<Serializer>(), silo.Services.GetRequiredService<IGrainStorageSerializer>());
        T Call<T>(T value) => calls.Deserialize<T>(calls.SerializeToArray(silo.Services.GetRequiredService<DeepCopier>().Copy(value)))!;
        void AssertTravels<T>(T value) => Assert.All(
            [Call(value), storage.Deserialize<T>(storage.Serialize(value))],
            copy => Assert.Equal(System.Text.Json.JsonSerializer.Serialize(value), System.Text.Json.JsonSerializer.Serialize(copy)));
        var keys = client.Keyspace("results");
        var first = await keys.GetAsync("a");

        AssertTravels(await keys.PutAsync("a", "3"));
        AssertTravels(await keys.GetManyAsync(["a", "absent"]));
        AssertTravels(await keys.GetManyJsonAsync<int>(["a", "absent"]));
        AssertTravels(await keys.ScanPageAsync(new() { PageSize = 1 }, default));
        AssertTravels(await keys.ScanKeysPageAsync(new(), default));
        AssertTravels(await keys.WatchAsync(new() { WithInitialState = true }).Take(2).ToListAsync());
        AssertTravels(await keys.WatchJsonAsync<int>(new() { WithInitialState = true }).FirstAsync());
        AssertTravels(await keys.History.ReadPageAsync("a", null, 10));
        AssertTravels(await keys.History.PlanUndoAsync("a", first!.Revision));
        AssertTravels(await client.Catalog.ListPageAsync("", null, 10));
        AssertTravels(await client.Catalog.ReadAuditPageAsync());
        await using (var table = await keys.OpenTableAsync<int>(new() { Prefix = "a", StartTimeout = Eventually.Deadline }))
        {
            AssertTravels(table.Current);
            AssertTravels(table.Current.InvalidKeys);
            AssertTravels(new TableChange<int>(table.Current, table.Current));
        }

        var inner = new Grpc.Core.RpcException(new(Grpc.Core.StatusCode.PermissionDenied, "No."));
        Assert.Equal(QuicksilverErrorCode.AccessDenied, Call(new QuicksilverException(QuicksilverErrorCode.AccessDenied, "No.", inner: inner)).Code);
        await keys.PutAsync("large", new byte[Limits.MaxValueBytes + 1]);
        await using var whole = await keys.OpenTableAsync<byte[]>(new() { StartTimeout = Eventually.Deadline });
        Assert.Equal(Limits.MaxValueBytes + 1, whole.Current["large"].Length);
        var leftOut = await keys.GetAsync("large", new() { WithLargeValues = false });
        Assert.Throws<NotSupportedException>(() => Call(leftOut));
        Assert.Throws<NotSupportedException>(() => storage.Serialize(leftOut));
    }

    private static IHost Build(string connection)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null).UseOrleans(silo => silo.UseLocalhostClustering());
        builder.Configuration["ConnectionStrings:quicksilver"] = connection;
        builder.Services.AddQuicksilverClient(options => options.Deadline = Eventually.Deadline);
        return builder.Build();
    }
}
