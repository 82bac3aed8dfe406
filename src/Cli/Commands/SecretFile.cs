using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>
/// The file of <c>--output</c>, for credentials or a secret. A shell empties the file of a redirection before the command runs, so only
/// this form is safe to repeat.
/// </summary>
/// <param name="Name">As the user gave it.</param>
/// <param name="Target">The file itself, if the name is a link.</param>
/// <param name="Text">What it held when the command started; empty if it did not exist.</param>
internal sealed record SecretFile(string Name, string Target, string Text)
{
    public static Option<string?> Option(string description) => new("--output") { Description = description, HelpName = "FILE" };

    /// <summary>Null without a name. The secret is then printed, so a file on standard output is made private.</summary>
    public static SecretFile? Open(Invocation run, string? name)
    {
        if (name is null)
        {
            StandardOutput.MakePrivate(run.Output);
            return null;
        }

        var file = new FileInfo(name);
        var target = (file.LinkTarget is null ? file : file.ResolveLinkTarget(returnFinalTarget: true)!).FullName;

        // The file is replaced, which root could also do to a device.
        if (name == "-" || Directory.Exists(target) || DevicePaths.Has(file.FullName) || DevicePaths.Has(target))
        {
            throw new ArgumentException($"--output is '{name}'; it must be an ordinary file. Without --output, the result is printed.");
        }

        return new(name, target, File.Exists(target) ? TextFile.Parse(target, isStrict: false, text => text.Trim()) : "");
    }

    /// <summary>The public key of the credentials in the file; null if it is empty. Throws if it holds anything else.</summary>
    public string? FindKeyOf(string principal, ClusterUuid cluster)
    {
        if (Text.Length == 0)
        {
            return null;
        }

        var wanted = $"credentials of '{principal}' in this cluster";
        try
        {
            using var credentials = Credentials.Parse(Text);
            return (credentials.Principal, credentials.Cluster) == (principal, cluster.ToString())
                ? credentials.PublicKey
                : throw Lacks(wanted);
        }
        catch (FormatException)
        {
            throw Lacks(wanted);
        }
    }

    /// <summary>Credentials from before a change of the authority reach no node. Returns true if the file lacked one of these.</summary>
    public bool AddAuthorities(X509Certificate2Collection authorities)
    {
        using var credentials = Credentials.Parse(Text);
        var missing = authorities.ExceptBy(credentials.Authorities.Select(one => one.Thumbprint), one => one.Thumbprint).ToList();
        if (missing.Count > 0)
        {
            Write($"{Text}\n{SigningAuthority.PemOf(missing)}");
        }

        return missing.Count > 0;
    }

    public InvalidDataException Lacks(string wanted) =>
        new($"'{Name}' holds something other than {wanted}, and was not overwritten. Delete it, or name another file.");

    /// <summary>For a command that writes the file only after its commit.</summary>
    public void RequireWritable() => File.Create($"{Target}.{Path.GetRandomFileName()}", 1, FileOptions.DeleteOnClose).Dispose();

    public void Write(string text) => PrivateFiles.Replace(Target, text, isSecret: true);

    /// <param name="change">Null if nothing was changed.</param>
    public int Report(Invocation run, string? change)
    {
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("file", Name);
                json.WriteBoolean("changed", change is not null);
            });
        }
        else
        {
            run.WriteLine(change is null ? "Nothing was changed." : $"Changed: {change}, and wrote {Name}.");
        }

        return ExitCodes.Ok;
    }
}
