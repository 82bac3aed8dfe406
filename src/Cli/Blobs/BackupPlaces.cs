using System.CommandLine;
using Quicksilver.Cluster;

namespace Quicksilver.Cli.Blobs;

/// <summary>Finds out what people mean by the place of a backup.</summary>
internal static class BackupPlaces
{
    public const string Forms = "a directory, https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX (Azure), or s3://BUCKET/PREFIX";

    /// <summary>Connects to nothing yet. Throws <see cref="FormatException"/>.</summary>
    public static IBackupPlace Of(string text, BlobCalls calls)
    {
        var end = text.IndexOf("://", StringComparison.Ordinal);
        if (end <= 0)
        {
            return new BackupDirectory(text);
        }

        return text[..end].ToUpperInvariant() switch
        {
            "HTTPS" or "HTTP" => AzureBackup.At(text, Environment.GetEnvironmentVariable(AzureBackup.ConnectionVariable), Variables.Find(AzureBackup.HostVariable), calls),
            "S3" => S3Backup.At(text, calls),
            _ => throw new FormatException($"There are no backups at {text[..end]}://. Write {Forms}."),
        };
    }

    /// <summary>What a command does with the place that its argument names.</summary>
    public static Func<ParseResult, Invocation, Task<int>> With(Argument<string> argument, Func<ParseResult, Invocation, IBackupPlace, Task<int>> command) =>
        (parsed, run) => command(parsed, run, Of(parsed.GetRequiredValue(argument), new(run.Deadline, TimeProvider.System)));
}
