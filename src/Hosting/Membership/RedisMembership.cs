using System.Data;
using System.Net;
using Orleans.Clustering.Redis;
using Orleans.Configuration;
using StackExchange.Redis;

namespace Quicksilver.Hosting.Membership;

/// <summary>What the provider for Redis leaves to others.</summary>
internal static class RedisMembership
{
    /// <summary>The provider counts from the version that it finds, and finds none in an emptied server.</summary>
    private const string Create = "redis.call('HSETNX', KEYS[1], 'Version', 0)";

    public static ConfigurationOptions Options(string text)
    {
        var options = ConfigurationOptions.Parse(text);

        // A server that is away is tried again for as long as the node runs.
        options.AbortOnConnectFail = false;
        return options;
    }

    /// <summary>The addresses. Throws <see cref="FormatException"/> where one is none, as a URL with a password in it.</summary>
    public static string Describe(string text)
    {
        var addresses = Options(text).EndPoints;
        return addresses.Count > 0 && !addresses.Any(address => address is DnsEndPoint name && name.Host.AsSpan().IndexOfAny("@/ ") >= 0)
            ? string.Join(",", addresses.Select(address => address is DnsEndPoint name ? $"{name.Host}:{name.Port}" : $"{address}"))
            : throw new FormatException();
    }

    /// <summary>Whether others cannot listen: the driver checks the server's certificate where it uses TLS.</summary>
    public static bool IsProtected(string text) =>
        Options(text) is var options && (options.Ssl || options.EndPoints.All(address => MembershipStores.IsLocal(address is DnsEndPoint name ? name.Host : ((IPEndPoint)address).Address.ToString())));

    /// <summary>Whether a server is there and will do it soon: after a start, a failover or a slow script, or when it has memory, disk or replicas again.</summary>
    public static bool IsTransient(RedisServerException e) => e.Message.Split(' ')[0]
        is "LOADING" or "MASTERDOWN" or "CLUSTERDOWN" or "READONLY" or "TRYAGAIN" or "BUSY" or "OOM" or "MISCONF" or "NOREPLICAS";

    /// <summary>Creates the table of a cluster if there is none. Also shows that the server takes writes and scripts, as the provider needs it.</summary>
    public static async Task PrepareAsync(string text, ClusterOptions cluster, CancellationToken stop)
    {
        // For a question that is to be answered now.
        var options = Options(text);
        options.AbortOnConnectFail = true;
        options.ConnectRetry = 1;
        await using var connection = await ConnectionMultiplexer.ConnectAsync(options).WaitAsync(stop);
        if (connection.GetServers().Where(server => server.IsConnected).ToList() is { Count: > 0 } servers && servers.TrueForAll(server => server.IsReplica))
        {
            // The driver would only say that no server fits.
            throw new ReadOnlyException("the server only reads, as a replica does");
        }

        await connection.GetDatabase().ScriptEvaluateAsync(
            Create, [RedisClusteringOptions.DefaultCreateRedisKey(cluster)], [], CommandFlags.DemandMaster).WaitAsync(stop);
    }
}
