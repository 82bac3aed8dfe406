using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs certificates init|node|application|renew|show</c>, and those of <see cref="RevocationCommands"/></summary>
internal static class CertificateCommands
{
    private const string DefaultDirectory = "certificates";

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var certificates = new Command("certificates", "Makes, renews and revokes the certificates of a cluster, for TLS on all its ports. Only joining and revocation need a gateway");
        var directory = new Option<string>("--directory")
        {
            Description = "Directory with the authority (ca.pem, ca.key) and what it made", DefaultValueFactory = _ => DefaultDirectory, HelpName = "PATH",
        };
        var days = new Option<int>("--days") { Description = "Days that it is valid", DefaultValueFactory = _ => (int)CertificateAuthority.DefaultLife.TotalDays, Validators = { Checks.Between(1, 3_650) } };
        var cluster = new Argument<string>("cluster") { Description = "Name of the cluster, for example prod" };
        var from = new Option<string?>("--from") { Description = "Directory of the authority that this one replaces: makes its certificates again, with new keys", HelpName = "PATH" };
        certificates.Subcommands.Add(add(
            new Verb(
                "init", Needs.Local,
                "Makes the certificate authority of a cluster. Whoever has its ca.key can make valid certificates: keep it away from the nodes",
                "qs certificates init prod") { cluster, from, directory },
            (parsed, run) =>
            {
                var replaced = parsed.GetValue(from) is { } old ? FilesToReplace(old, parsed.GetRequiredValue(cluster)) : [];
                var authority = CertificateAuthority.Create(parsed.GetRequiredValue(directory), parsed.GetRequiredValue(cluster), TimeProvider.System);
                if (run.Json)
                {
                    Show(run, Path.Combine(authority.Directory, CertificateFiles.AuthorityFile));
                }
                else
                {
                    run.WriteLine($"made the authority of cluster {authority.Cluster} in {authority.Directory}");
                }

                foreach (var file in replaced)
                {
                    using var made = authority.Renew(Path.GetFullPath(file), CertificateAuthority.DefaultLife, withNewKey: true);
                    Tell(run, authority.Directory, made, "made");
                }

                return Task.FromResult(ExitCodes.Ok);
            }));

        var name = new Argument<string>("name") { Description = "The node's NodeId, for example eu-0" };
        var region = new Option<string>("--region") { Description = "The node's region; hub for a hub node", Required = true };
        var hosts = new Option<string[]>("--host") { Description = "Address or name by which browsers and monitoring reach it; repeat it for more", HelpName = "HOST" };
        certificates.Subcommands.Add(add(
            new Verb(
                "node", Needs.Local, "Makes the certificate of a node", "qs certificates node hub-0 --region hub",
                "qs certificates node eu-0 --region eu --host 10.0.1.5") { name, region, hosts, days, directory },
            (parsed, run) =>
            {
                using var made = Open(parsed, directory).IssueNode(
                    parsed.GetRequiredValue(name), parsed.GetRequiredValue(region), parsed.GetValue(hosts) ?? [], TimeSpan.FromDays(parsed.GetValue(days)));
                return Tell(run, parsed.GetRequiredValue(directory), made, "made");
            }));

        var application = new Argument<string>("name") { Description = "Name of the application, for example checkout" };
        certificates.Subcommands.Add(add(
            new Verb(
                "application", Needs.Local, "Makes the certificate of an application or person. It has the rights of the principal with its name; admin has all rights",
                "qs certificates application checkout") { application, hosts, days, directory },
            (parsed, run) =>
            {
                using var made = Open(parsed, directory).IssueApplication(parsed.GetRequiredValue(application), parsed.GetValue(hosts) ?? [], TimeSpan.FromDays(parsed.GetValue(days)));
                return Tell(run, parsed.GetRequiredValue(directory), made, "made");
            }));

        certificates.Subcommands.Add(JoinCommand.Build(add, hosts, days, (run, file) =>
        {
            using var made = CertificateAuthority.ReadAll(file)[0];
            return Tell(run, Path.GetDirectoryName(file)!, made, "made");
        }));

        var names = new Argument<string[]>("names") { Description = "What to renew; ca for the authority. Default: everything in the directory", Arity = ArgumentArity.ZeroOrMore };
        var newKey = new Option<bool>("--new-key") { Description = "Makes new keys, and archives the old certificates so that they can be revoked" };
        certificates.Subcommands.Add(add(
            new Verb(
                "renew", Needs.Local,
                "Renews certificates, also expired ones, with the same keys and names. Nodes use replaced files without a restart",
                "qs certificates renew", "qs certificates renew eu-0 --days 90") { names, newKey, days, directory },
            (parsed, run) =>
            {
                var (place, chosen, life) = (parsed.GetRequiredValue(directory), parsed.GetValue(names) ?? [], TimeSpan.FromDays(parsed.GetValue(days)));
                return Task.FromResult(parsed.GetValue(newKey) ? ReplaceKeys(place, chosen, life, run) : Renew(place, chosen, life, run));
            }));
        certificates.Subcommands.Add(add(
            new Verb(
                "show", Needs.Local, "Lists the certificates in a directory, and when they expire", "qs certificates show") { directory },
            (parsed, run) =>
            {
                foreach (var file in Files(parsed.GetRequiredValue(directory)))
                {
                    Show(run, file);
                }

                return Task.FromResult(ExitCodes.Ok);
            }));
        certificates.Subcommands.Add(RevocationCommands.Revoke(add));
        certificates.Subcommands.Add(RevocationCommands.List(add));
        return certificates;
    }

    private static CertificateAuthority Open(ParseResult parsed, Option<string> directory) => CertificateAuthority.Open(parsed.GetRequiredValue(directory), TimeProvider.System);

    private static IEnumerable<string> Files(string directory) => Directory.Exists(directory)
        ? Directory.EnumerateFiles(directory, "*.pem").Order(StringComparer.Ordinal)
        : throw new IOException($"The directory '{directory}' does not exist. Make an authority with qs certificates init, or name its directory with --directory.");

    private static Task<int> Tell(Invocation run, string directory, X509Certificate2 certificate, string what, string? name = null)
    {
        var file = Path.Combine(directory, $"{name ?? certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false)}.pem");
        if (run.Json)
        {
            Show(run, file);
        }
        else
        {
            run.WriteLine($"{what} {file}, valid until {certificate.NotAfter.ToUniversalTime():yyyy-MM-dd}");
        }

        return Task.FromResult(ExitCodes.Ok);
    }

    /// <summary>Without the authority's key, it throws with the way in which the directory's certificate is renewed.</summary>
    private static CertificateAuthority OpenToRenew(string directory, string[] names, Func<X509Certificate2, string?, string> advise)
    {
        if (Directory.Exists(directory) && !File.Exists(Path.Combine(directory, CertificateFiles.AuthorityKeyFile)))
        {
            var named = names.Select(name => Path.Combine(directory, $"{name}.pem")).Where(File.Exists);
            if (named.Concat(Files(directory)).FirstOrDefault(file => NameIn(file) is not null) is { } held)
            {
                throw new IOException(
                    $"{held} was not renewed, because its directory has no ca.key. {advise(CertificateAuthority.ReadAll(held)[0], held)}.");
            }
        }

        return CertificateAuthority.Open(directory, TimeProvider.System);
    }

    /// <summary>On a machine of <c>quicksilver init</c>, the node reads node.pem, whatever its name is.</summary>
    private static string FileNameOf(string directory, string name) =>
        PeerCertificate.FindAll(Path.Combine(directory, "node.pem")) is [var own, ..]
        && CertificateFields.RenewsItself(own) && PeerName.Of(own)?.Name.Value == name
            ? "node"
            : name;

    private static int Renew(string directory, string[] names, TimeSpan life, Invocation run)
    {
        var authority = OpenToRenew(directory, names, CertificateAdvice.AfterExpiry);
        var files = names.Length > 0
            ? names.Select(name => Path.Combine(directory, $"{FileNameOf(directory, name)}.pem"))
            : Files(directory).Where(file => Path.GetFileName(file) == CertificateFiles.AuthorityFile || NameIn(file) is not null);

        // The authority first: nothing that it makes outlives it.
        foreach (var file in files.OrderBy(file => Path.GetFileName(file) != CertificateFiles.AuthorityFile))
        {
            if (Path.GetFileName(file) == CertificateFiles.AuthorityFile)
            {
                authority.RenewAuthority();
                if (run.Json)
                {
                    Show(run, file);
                    continue;
                }

                using var renewed = CertificateAuthority.ReadAll(file)[0];
                run.WriteLine($"renewed {file}, valid until {renewed.NotAfter.ToUniversalTime():yyyy-MM-dd}. Copy it to all nodes and applications");
            }
            else if (names.Length == 0 && authority.FindRefusal(Path.GetFileName(file), withNewKey: false) is { } refusal)
            {
                run.Warn(refusal);
            }
            else
            {
                var key = CertificateFiles.Of(file).Key;
                var hadKey = File.Exists(key);
                using var renewed = authority.Renew(Path.GetFileName(file), life);
                Tell(run, directory, renewed, "renewed", Path.GetFileNameWithoutExtension(file));
                if (!hadKey)
                {
                    run.Warn($"{key} was missing, so the certificate has a new key. Copy both files.");
                }
            }
        }

        return ExitCodes.Ok;
    }

    private static int ReplaceKeys(string directory, string[] names, TimeSpan life, Invocation run)
    {
        if (names.Length == 0 || names.Contains(Path.GetFileNameWithoutExtension(CertificateFiles.AuthorityFile)))
        {
            throw new ArgumentException("--new-key needs the names of nodes or applications. To replace the authority, use qs certificates init --from.");
        }

        var authority = OpenToRenew(directory, names, CertificateAdvice.AfterRevocation);
        foreach (var name in names.Select(name => FileNameOf(directory, name)))
        {
            using var renewed = authority.ReplaceKey($"{name}.pem", life, out var archived);
            Tell(run, directory, renewed, "made a new key and", name);
            if (new HeldCertificate(renewed, Path.Combine(directory, $"{name}.pem")) is { Origin: CertificateOrigin.HubMachine } held)
            {
                run.Errors.WriteLine($"{CertificateAdvice.AfterNewKey(held)}.");
            }

            run.Errors.WriteLine($"The old certificate is valid until you run: qs certificates revoke {Shell.Word(archived)}");
        }

        return ExitCodes.Ok;
    }

    /// <summary>The certificates of nodes and applications in a directory. Checked before anything is written.</summary>
    private static List<string> FilesToReplace(string directory, string cluster)
    {
        var files = Files(directory).Where(file => NameIn(file) is not null).ToList();
        return files.Find(file => PeerName.Parse(NameIn(file)!)!.Cluster != cluster) is { } other
            ? throw new ArgumentException($"'{other}' is for {NameIn(other)}, not for cluster '{cluster}'. A new authority must keep the name of the cluster.")
            : files;
    }

    /// <summary>Whom a file is for; null where it is none of ours, which is nobody's fault: people keep other files beside them.</summary>
    private static string? NameIn(string file)
    {
        try
        {
            return CertificateAuthority.NameIn(CertificateAuthority.ReadAll(file)[0]);
        }
        catch (IOException)
        {
            return null;
        }
    }

    private static void Show(Invocation run, string file)
    {
        IReadOnlyList<X509Certificate2> certificates;
        try
        {
            certificates = CertificateAuthority.ReadAll(file);
        }
        catch (IOException e)
        {
            run.Errors.WriteLine($"{file} is not a certificate: {(e.InnerException?.InnerException ?? e).Message}");
            return;
        }

        var isAuthority = Path.GetFileName(file) == CertificateFiles.AuthorityFile;
        foreach (var certificate in isAuthority ? certificates : certificates.Take(1))
        {
            var name = CertificateAuthority.NameIn(certificate) ?? (isAuthority ? $"authority of {certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false)}" : "not of a Quicksilver cluster");
            var now = TimeProvider.System.GetUtcNow();
            var end = isAuthority
                ? certificate.NotAfter.ToUniversalTime()
                : CertificateEnd.Of(certificate, [.. certificates.Skip(1)], AuthoritiesBeside(file), now).UtcDateTime;
            if (run.Json)
            {
                run.WriteJson(json =>
                {
                    json.WriteString("file", file);
                    json.WriteString("name", name);
                    json.WriteString("key", KeyId.Of(certificate));
                    json.WriteString("expires", end);
                });
            }
            else
            {
                var state = end < now.UtcDateTime ? "EXPIRED" : "valid until";
                run.WriteLine($"{file}  {name}  {state} {end:yyyy-MM-dd}  key {KeyId.Of(certificate)}");
            }
        }
    }

    private static X509Certificate2Collection AuthoritiesBeside(string file) =>
        PeerCertificate.FindAll(CertificateFiles.Of(file).Authorities);
}
