using System.Text;
using System.Text.Json;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Login;

/// <summary>
/// The private file of <c>qs login</c>. It is replaced whole, so reading needs no lock. Throws <see cref="LoginException"/>.
/// </summary>
internal sealed class LoginFile(string path)
{
    public const string Variable = AdminContext.LoginVariable;

    private const int ReservedBytes = 64 << 10;

    /// <summary>Longer than the two requests of a renewal may take.</summary>
    private static readonly TimeSpan s_lockLimit = TimeSpan.FromSeconds(40);

    private static readonly TimeSpan s_lockPause = TimeSpan.FromMilliseconds(25);

    /// <summary>A copy of the cluster's authorities, for clients, which take a path.</summary>
    public string AuthoritiesPath => path + ".ca.pem";

    public string Location => path;

    public bool Exists => File.Exists(path);

    private string PartialPath => path + ".partial";

    /// <summary>Null if it is turned off, or the user has no home directory.</summary>
    public static string? FindPath(Func<string, string?> variable) => AdminContext.FindLoginPath(variable);

    /// <summary>Null if there is no file.</summary>
    public SavedLogin? Read()
    {
        try
        {
            var saved = JsonSerializer.Deserialize(File.ReadAllBytes(path), LoginJson.Default.SavedLogin);
            var isValid = saved is { Cluster.Gateways: [_, ..] gateways }
                && Array.TrueForAll(gateways, gateway => GatewayAddress.TryParse(gateway ?? "", out _))
                && (saved.Cluster.Authorities is not { } pem || Pem.ReadCertificates(pem).Count > 0);
            return isValid ? saved : throw new FormatException();
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is JsonException or FormatException)
        {
            throw new LoginException($"The sign-in in '{path}' is corrupted. Run 'qs login' with the address of a node, or 'qs logout'.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new LoginException($"Cannot read the sign-in in '{path}': {e.Message} Correct its owner, or run 'qs logout'.");
        }
    }

    /// <summary>Replaces the sign-in while no other process does.</summary>
    /// <param name="change">Returns null to keep it. Runs only if the file can be written, as a refresh token may work only once.</param>
    public Task ChangeAsync(Func<Task<SavedLogin?>> change, CancellationToken cancellation) => LockedAsync(
        async () =>
        {
            try
            {
                WritePartial(new byte[ReservedBytes]);
                if (await change() is { } saved)
                {
                    WritePartial(JsonSerializer.SerializeToUtf8Bytes(saved, LoginJson.Default.SavedLogin));
                    LocalDisk.Replace(PartialPath, path);
                    WritePartial(Encoding.UTF8.GetBytes(saved.Cluster.Authorities ?? ""));
                    LocalDisk.Replace(PartialPath, AuthoritiesPath);
                }
            }
            finally
            {
                File.Delete(PartialPath);
            }
        },
        cancellation);

    /// <summary>Returns what the file had; null if it was corrupted.</summary>
    public async Task<SavedLogin?> DeleteAsync(CancellationToken cancellation)
    {
        SavedLogin? saved = null;
        await LockedAsync(
            () =>
            {
                saved = ReadIfValid();
                Array.ForEach([path, PartialPath, AuthoritiesPath], File.Delete);
                return Task.CompletedTask;
            },
            cancellation);
        return saved;
    }

    /// <summary>For the commands that replace or delete a corrupted file.</summary>
    public SavedLogin? ReadIfValid()
    {
        try
        {
            return Read();
        }
        catch (LoginException)
        {
            return null;
        }
    }

    private void WritePartial(byte[] content)
    {
        // A new file, because one that exists keeps its mode.
        File.Delete(PartialPath);
        using var file = PrivateFiles.Open(
            PartialPath, new() { Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.WriteThrough });
        file.Write(content);
    }

    private async Task LockedAsync(Func<Task> work, CancellationToken cancellation)
    {
        try
        {
            PrivateFiles.CreateDirectory(Path.GetDirectoryName(path) ?? path);
            await using var held = await LockAsync(cancellation);
            await work();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new LoginException($"Cannot write the sign-in to '{path}': {e.Message.TrimEnd('.')}. ${Variable} can name another file.");
        }
    }

    private async Task<FileStream> LockAsync(CancellationToken cancellation)
    {
        var began = TimeProvider.System.GetTimestamp();
        while (true)
        {
            try
            {
                return PrivateFiles.Open(
                    path + ".lock", new() { Mode = FileMode.OpenOrCreate, Access = FileAccess.Write, Share = FileShare.None });
            }
            catch (IOException e) when (LocalDisk.IsLocked(e) && TimeProvider.System.GetElapsedTime(began) < s_lockLimit)
            {
                await Task.Delay(s_lockPause, TimeProvider.System, cancellation);
            }
        }
    }
}
