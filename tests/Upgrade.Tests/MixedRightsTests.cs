using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster.Tests;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: several principals and the new rights take nothing away while the hub has version 0.3. Method: its node as the hub, today's in
/// the region, and a client that acts on behalf of a person, as the dashboard does.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class MixedRightsTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Person_in_two_groups_reads_and_writes_through_a_released_hub()
    {
        using var build = new ReleasedBuild("04-afb51be3");
        await using var cluster = await ProcessCluster.StartAsync(
            Stop, hubs: 1, regions: ["eu"], under: node => node == "hub-0" ? build.InPlaceOfNode : []);
        await using var admin = cluster.Connect(Eventually.Deadline, "eu-0");
        foreach (var keyspace in new[] { AccessRows.Keyspace.Value, "a", "b", "shared" })
        {
            await admin.Catalog.CreateAsync(keyspace, cancellation: Stop);
        }

        var (rows, issuer) = (admin.Keyspace(AccessRows.Keyspace.Value), new Issuer("https://127.0.0.1:1", ["qs"]));
        var (rule, audit) = (TrustRule.Of("idp", ["sub=ada"])!, new AccessRule { Grants = [new(AccessRight.Audit, "", default)] });
        await rows.PutAsync("issuer/idp", issuer.ToString(), cancellation: Stop);
        string[] names = ["a", "b"];
        foreach (var name in names)
        {
            await rows.PutAsync($"principal/{name}", $"{audit}read {name}\nwrite {name}\nwrite shared/{name}\n", cancellation: Stop);
            await rows.PutAsync($"trust/{name}", rule.ToString(), cancellation: Stop);
        }

        await Eventually.TrueAsync(async () => await rows.GetAsync("trust/b", ReadOptions.Eventual, Stop) is not null, "the rules", Stop);
        var ada = CallerIdentity.OfUser([.. names.Select(name => (name, CredentialId.Of(issuer, "qs", rule)))], "ada");
        var session = new Session(TimeProvider.System) { OnBehalf = ada.Principal, Credential = ada.Credential, Writer = () => ada.Writer };
        await using var link = new AdminConnection([cluster.Nodes["eu-0"].Gateway], null, TimeProvider.System, NullLoggerFactory.Instance);
        var client = new QuicksilverClient(link.Link, new() { Deadline = Eventually.Deadline }, TimeProvider.System, session: session);

        await client.Keyspace("b").PutAsync("k", "v", cancellation: Stop);
        Assert.Equal("v", (await client.Keyspace("b").GetAsync("k", ReadOptions.Linearizable, Stop))?.Text);
        Assert.Equal("b/ada", (await client.Catalog.ReadAuditPageAsync(new() { Limit = 1 }, Stop)).Entries[0].Principal);
        var listed = await client.Catalog.ListAsync(ReadOptions.Linearizable, Stop).ToListAsync(Stop);
        Assert.Equal(["a", "b", "shared"], listed.Select(keyspace => keyspace.Name.Value));
        var both = await Assert.ThrowsAsync<QuicksilverException>(
            async () => await client.Keyspace("shared").CommitAsync([], [Mutation.Delete("a"), Mutation.Delete("b")], cancellation: Stop));
        Assert.Contains("qs hub upgrade", both.Message, StringComparison.Ordinal);

        await using var atHub = new QuicksilverClient(
            new() { Gateways = { cluster.Nodes["hub-0"].Http }, UseHttp = true, Deadline = Eventually.Deadline }, TimeProvider.System,
            NullLoggerFactory.Instance);
        var old = await Assert.ThrowsAsync<QuicksilverException>(async () => await atHub.Catalog.ReadAuditPageAsync(cancellation: Stop));
        Assert.Contains("before version 0.4", old.Message, StringComparison.Ordinal);
    }
}
