using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: no call passes the gateway without a rule. Method: the tests are generated from the grain interfaces.</summary>
[Trait(Tier.Name, Tier.Quick)]
public sealed class RightsTableTests
{
    private static readonly List<MethodInfo> s_methods =
    [
        .. new[] { typeof(IShardGrain), typeof(IHubGrain) }.SelectMany(type => type.Assembly.GetTypes())
            .Where(type => type.IsInterface && type.IsAssignableTo(typeof(IExternalContract)))
            .SelectMany(type => type.GetMethods()).Where(method => !method.IsStatic),
    ];

    [Fact]
    public async Task Every_method_has_a_row_and_one_without_is_denied_even_to_the_administrator()
    {
        await using var bench = new GateBench("all");
        Assert.All(s_methods, method => Assert.NotNull(bench.Services.GetRequiredService<RightsTable>().Find(method)));
        var call = await bench.CallAsync<IDisposable>("admin", grain => grain.Dispose());
        Assert.Equal(QuicksilverErrorCode.AccessDenied, Assert.IsType<QuicksilverException>(call.Result).Code);
    }

    [Fact]
    public async Task An_unknown_caller_gets_nothing_but_the_state_of_a_new_node()
    {
        await using var bench = new GateBench { KnowsRights = false };
        foreach (var method in s_methods)
        {
            Assert.Equal(
                QuicksilverErrorCode.AccessDenied,
                Assert.IsType<QuicksilverException>((await bench.CallAsync(null, method, [])).Result).Code);
            if (!bench.Services.GetRequiredService<RightsTable>().Find(method)!.IsAnsweredByNewNode)
            {
                var refusal = Assert.IsType<QuicksilverException>((await bench.CallAsync("shop", method, [])).Result);
                Assert.Equal(QuicksilverErrorCode.Unavailable, refusal.Code);
            }
        }
    }

    [Theory]
    [InlineData("limited")]
    [InlineData("log")]
    public async Task A_certificate_changes_the_cluster_with_the_same_rights_as_a_principal(string mode)
    {
        await using var bench = new GateBench(mode);
        var changes = AdminMethods.All.Where(method => method.Operation is AdminOperation.SteerCluster or AdminOperation.ChangeCluster);
        AccessRight[] rights = [AccessRight.Operate, AccessRight.Access, AccessRight.Maintain, AccessRight.Backup];
        var cases = from method in changes
                    where method.Info.DeclaringType != typeof(IRosterGrain)
                    from right in rights
                    from number in Enumerable.Range(0, 2)
                    select (method, right, isForced: number == 1);
        foreach (var (index, (method, right, isForced)) in cases.Index())
        {
            bench.Allow($"tool{index}", right);
            object[] samples = [NodeId.Parse("hub-1"), new HubMemberInfo(NodeId.Parse("hub-1"), ""), isForced, "text"];
            var sent = Array.ConvertAll(method.Parameters, parameter => Array.Find(samples, parameter.ParameterType.IsInstanceOfType));
            var relayed = bench.Services.GetRequiredService<RelayTable>().Find(method)!;
            var may = AdminRights.For(relayed.OperationWith(sent)).Contains(right);
            var call = await bench.CallAsync($"tool{index}", method.Info, sent);
            Assert.Equal((method.Name, right, may || mode == "log"), (method.Name, right, call.Passed is not null));
            Assert.Equal((method.Name, right, !may), (method.Name, right, bench.Log.Has($"'tool{index}' may not")));
        }
    }

    [Fact]
    public void An_Orleans_whose_frames_cannot_be_checked_is_named_at_the_start()
    {
        OrleansInternals.Check();
        var later = Assert.Throws<NotSupportedException>(() => OrleansInternals.Check(new(11, 0), OrleansInternals.ClientOfPreamble));
        Assert.Contains("cannot run on this version of Orleans 11", later.Message, StringComparison.Ordinal);
        Assert.Throws<NotSupportedException>(() => OrleansInternals.Check(new(10, 9), clientOfPreamble: null));
    }
}
