using System.Net;
using Azure;
using Azure.Core;
using Azure.Data.Tables;
using Azure.Identity;
using Orleans.Clustering.AzureStorage;

namespace Quicksilver.Hosting.Membership;

/// <summary>What the provider for Azure Table storage leaves to others.</summary>
internal static class AzureTableMembership
{
    /// <summary>As the provider names it; its rows name their cluster.</summary>
    private static readonly string s_table = new AzureStorageClusteringOptions().TableName;

    /// <param name="text">The URL of the service, for the identity of the machine or pod, or a connection string. Throws where it is neither.</param>
    public static TableServiceClient Client(string text)
    {
        var options = new TableClientOptions();

        // The defaults wait for minutes; whoever asks tries again by itself.
        options.Retry.MaxRetries = 1;
        options.Retry.Mode = RetryMode.Fixed;
        options.Retry.NetworkTimeout = MembershipStores.AnswerLimit;

        // An identity is never shown without TLS.
        return Uri.TryCreate(text, UriKind.Absolute, out var service) && service.Scheme == Uri.UriSchemeHttps
            ? new(service, new DefaultAzureCredential(), options)
            : new(text, options);
    }

    /// <summary>The service, without what may be a secret.</summary>
    public static string Describe(string text) => Client(text).Uri.GetLeftPart(UriPartial.Path);

    /// <summary>Whether others cannot listen.</summary>
    public static bool IsProtected(string text) => Client(text).Uri is var service && (service.Scheme == Uri.UriSchemeHttps || MembershipStores.IsLocal(service.Host));

    public static Task PrepareAsync(string text, CancellationToken stop) => Client(text).CreateTableIfNotExistsAsync(s_table, stop);

    /// <summary>Whether the service may answer otherwise soon.</summary>
    public static bool IsTransient(RequestFailedException e) =>
        e.Status is 0 or (int)HttpStatusCode.RequestTimeout or (int)HttpStatusCode.TooManyRequests or (int)HttpStatusCode.Conflict or >= 500;
}
