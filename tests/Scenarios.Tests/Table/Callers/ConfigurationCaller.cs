using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

/// <summary>The configuration package, with credentials. Each call is an application that starts.</summary>
internal sealed class ConfigurationCaller(NodeAddress at, Identity identity) : ICaller
{
    public async Task<string?> GetAsync(string keyspace, string key, CancellationToken stop) =>
        (await FollowAsync(keyspace, key[..(key.LastIndexOf('.') + 1)], stop).FirstAsync(stop)).GetValueOrDefault(key);

    public async IAsyncEnumerable<IReadOnlyDictionary<string, string>> FollowAsync(
        string keyspace, string prefix, [EnumeratorCancellation] CancellationToken stop)
    {
        // A start blocks its thread.
        using var settings =
            await Task.Factory.StartNew(() => Load(keyspace, prefix), stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        while (true)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using var registration = settings.GetReloadToken().RegisterChangeCallback(_ => changed.TrySetResult(), null);
            yield return settings.AsEnumerable().ToDictionary(setting => prefix + setting.Key, setting => setting.Value!);
            await changed.Task.WaitAsync(stop);
        }
    }

    private ConfigurationRoot Load(string keyspace, string prefix)
    {
        try
        {
            return (ConfigurationRoot)new ConfigurationBuilder().AddQuicksilverConfiguration(keyspace, options =>
            {
                options.Prefixes.Add(prefix);
                options.ConnectionString = $"Endpoint=https://127.0.0.1:{at.Http};" + (identity.TokenFile is { } file
                    ? $"Token={file};Authority={identity.AuthorityFile}"
                    : $"Credentials={identity.CredentialsFile}");

                // Longer than the node takes to refuse.
                options.StartTimeout = 1.5 * TableCluster.Deadline;
            }).Build();
        }
        catch (InvalidOperationException e)
        {
            bool Says(string text) => e.Message.Contains(text, StringComparison.Ordinal);
            var code = Says("refuses the credentials") ? QuicksilverErrorCode.CredentialsNeeded
                : Says("answers that it is unavailable") || Says("does not keep its value") ? QuicksilverErrorCode.Unavailable
                : QuicksilverErrorCode.OutcomeUnknown;
            throw new QuicksilverException(code, e.Message);
        }
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
