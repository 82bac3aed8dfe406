using System.Data;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Azure;
using Azure.Identity;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Npgsql;
using Orleans.Configuration;
using Quicksilver.Model;
using StackExchange.Redis;

namespace Quicksilver.Hosting.Membership;

/// <summary>Checks and prepares each kind of <see cref="MembershipStore"/>, and selects Orleans' provider for it.</summary>
internal static class MembershipStores
{
    /// <summary>How long a store may take for one answer. The drivers would wait for up to 45 s.</summary>
    public static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(5);

    /// <summary>Throws <see cref="ConfigurationException"/> where a connection string is none. The message has no word of it.</summary>
    public static void Check(MembershipStore store)
    {
        try
        {
            _ = Describe(store);
        }
        catch (Exception e) when (e is ArgumentException or FormatException or KeyNotFoundException or NotSupportedException or InvalidOperationException)
        {
            throw new ConfigurationException(SettingOf(store), null, store.Kind switch
            {
                MembershipKind.Redis => "not a Redis connection string. Write HOST:PORT, followed by options such as ,user=NAME,password=PASSWORD,ssl=true.",
                MembershipKind.AzureTable => "not the URL of an Azure Table service. Write https://ACCOUNT.table.core.windows.net, or a connection string.",
                _ => "not a PostgreSQL connection string. Write Host=HOST;Port=5432;Database=NAME;Username=NAME;Password=PASSWORD.",
            });
        }
    }

    /// <summary>Why others could read or change what this node tells its store, and what to do; null where they cannot.</summary>
    public static string? WhyOpen(MembershipStore store) => store.Kind switch
    {
        MembershipKind.Redis when !RedisMembership.IsProtected(store.Location) =>
            "the connection to Redis is not encrypted. Add ,ssl=true to the connection string, or set AllowInsecure to true if the network is trusted.",
        MembershipKind.PostgreSql when !PostgreSqlMembership.IsProtected(store.Location) =>
            "the certificate of PostgreSQL is not checked. Add ;SSL Mode=VerifyFull to the connection string, or set AllowInsecure to true if the network is trusted.",
        MembershipKind.AzureTable when !AzureTableMembership.IsProtected(store.Location) =>
            "the connection to Azure Table storage is not encrypted. Use https, or set AllowInsecure to true if the network is trusted.",
        _ => null,
    };

    /// <summary>Hosts that nobody else can listen to.</summary>
    internal static bool IsLocal(string host) =>
        host.StartsWith('/') || host.Equals("localhost", StringComparison.OrdinalIgnoreCase) || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    public static string SettingOf(MembershipStore store) => $"Quicksilver:Membership:{store.Kind}";

    /// <summary>Where the store is, without what may be a secret. Throws where the connection string is none.</summary>
    public static string Describe(MembershipStore store) => store.Kind switch
    {
        MembershipKind.Redis => RedisMembership.Describe(store.Location),
        MembershipKind.PostgreSql => PostgreSqlMembership.Describe(store.Location),
        MembershipKind.AzureTable => AzureTableMembership.Describe(store.Location),
        _ => store.Location,
    };

    /// <summary>The table as the store's provider has it.</summary>
    public static void Configure(ISiloBuilder silo, MembershipStore store)
    {
        switch (store.Kind)
        {
            case MembershipKind.Directory:
                silo.Services.Configure<FileMembershipOptions>(o => o.Directory = store.Location);
                silo.Services.AddSingleton<FileMembershipTable>();
                silo.Services.AddSingleton<IMembershipTable>(provider => provider.GetRequiredService<FileMembershipTable>());
                break;
            case MembershipKind.Redis:
                silo.UseRedisClustering(o => o.ConfigurationOptions = RedisMembership.Options(store.Location));
                break;
            case MembershipKind.PostgreSql:
                silo.UseAdoNetClustering(o => (o.Invariant, o.ConnectionString) = ("Npgsql", PostgreSqlMembership.ConnectionString(store.Location)));
                break;
            case MembershipKind.AzureTable:
                silo.UseAzureStorageClustering(o => o.TableServiceClient = AzureTableMembership.Client(store.Location));
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(store));
        }
    }

    /// <summary>
    /// Creates what the store needs and does not have. Returns null then, or why the store is not ready now. Throws <see cref="ConfigurationException"/> if it
    /// refuses this node, or cannot be used for another reason that waiting does not change.
    /// </summary>
    public static async Task<string?> PrepareAsync(MembershipStore store, ClusterOptions cluster, TimeProvider time, CancellationToken cancellation)
    {
        try
        {
            await (store.Kind switch
            {
                MembershipKind.Redis => RedisMembership.PrepareAsync(store.Location, cluster, cancellation),
                MembershipKind.PostgreSql => PostgreSqlMembership.PrepareAsync(store.Location, cancellation),
                MembershipKind.AzureTable => AzureTableMembership.PrepareAsync(store.Location, cancellation),
                _ => TryDirectoryAsync(store.Location, cluster, time),
            });
            return null;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && IsAway(e))
        {
            return Why(e);
        }
        catch (Exception e) when (IsWrongDirectory(e)
            || e is RedisException or RedisCommandException or NpgsqlException or RequestFailedException or AggregateException or CryptographicException
                or NotSupportedException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new ConfigurationException(
                SettingOf(store), Describe(store), $"this store cannot be used: {Why(e)}. Correct the setting, or the access rights of this node.");
        }
    }

    /// <summary>Whether it is the setting, and not the disk, which has an exit code of its own.</summary>
    private static bool IsWrongDirectory(Exception e) => e is IOException io && !LocalDisk.IsFullOrBroken(io);

    /// <summary>Whether this node can make files there and read the table, if there is one.</summary>
    private static async Task TryDirectoryAsync(string path, ClusterOptions cluster, TimeProvider time)
    {
        Directory.CreateDirectory(path);
        using var file = File.OpenHandle(Path.Combine(path, Path.GetRandomFileName()), FileMode.CreateNew, FileAccess.Write, options: FileOptions.DeleteOnClose);
        using var table = new FileMembershipTable(Options.Create(new FileMembershipOptions { Directory = path }), Options.Create(cluster), time);
        await table.CheckAsync();
    }

    /// <summary>Whether it may be different soon: no server answered, or one that is starting, failing over or short of something.</summary>
    internal static bool IsAway(Exception e) => e switch
    {
        TimeoutException or SocketException or ReadOnlyException or OperationCanceledException => true,

        // What each try met, or each server that the connection string names.
        AggregateException all => all.InnerExceptions.Any(IsAway),

        // The service that says who this node is. Where it is away, the library does not tell that from a refusal.
        AuthenticationFailedException => true,
        RedisConnectionException redis => redis.FailureType is not ConnectionFailureType.AuthenticationFailure,
        RedisServerException redis => RedisMembership.IsTransient(redis),
        RequestFailedException azure => AzureTableMembership.IsTransient(azure),
        PostgresException postgres => PostgreSqlMembership.IsTransient(postgres),
        NpgsqlException { InnerException: { } inner } => inner is IOException || IsAway(inner),
        _ => false,
    };

    /// <summary>In one line, without the whole answer that Azure's client adds below an empty one.</summary>
    public static string Why(Exception e) => e switch
    {
        AggregateException all => string.Join("; ", all.InnerExceptions.Select(Why).Distinct()),
        NpgsqlException { InnerException: AggregateException all } => Why(all),
        NpgsqlException { InnerException: { } inner } => $"{e.Message.TrimEnd('.')}: {Why(inner)}",
        RedisConnectionException when IsAway(e) => "no answer",
        _ => string.Join(' ', e.Message.ReplaceLineEndings("\n").Split("\n\n")[0].Split('\n', StringSplitOptions.TrimEntries)).TrimEnd('.', ' '),
    };
}
