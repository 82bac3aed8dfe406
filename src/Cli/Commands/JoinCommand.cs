using System.CommandLine;
using System.Security.Cryptography;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs certificates join</c></summary>
internal static class JoinCommand
{
    /// <param name="tell">Reports the certificate in a file.</param>
    public static Command Build(
        Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add, Option<string[]> hosts, Option<int> days,
        Func<Invocation, string, Task<int>> tell)
    {
        var name = new Argument<string?>("name")
        {
            Description = "The node's NodeId. An application leaves it out, and gets the name of its principal", Arity = ArgumentArity.ZeroOrOne,
        };
        var directory = new Option<string>("--directory")
        {
            Description = "Directory for the certificate, its key and ca.pem", DefaultValueFactory = _ => "certificates", HelpName = "PATH",
        };
        var verb = new Verb(
            "join", Needs.Read,
            "Has a hub member sign or renew a certificate for the owner of credentials. One that is in the directory keeps its hosts",
            "qs certificates join eu-0 --credentials eu.key --gateway 10.0.0.1:8080") { name, hosts, days, directory };
        return add(verb, async (parsed, run) =>
        {
            using var credentials = Credentials.Read(run.Credentials ?? throw new ArgumentException(
                "This needs --credentials. An administrator makes those of region eu with: qs access add region.eu --output eu.key"));
            var (place, holder) = (parsed.GetRequiredValue(directory), HolderOf(parsed.GetValue(name), credentials.Principal));
            if (File.Exists(Path.Combine(place, CertificateFiles.AuthorityKeyFile)))
            {
                throw new ArgumentException($"'{place}' has an authority, whose files must not be replaced. Choose another --directory.");
            }

            var (file, key) = (Path.Combine(place, $"{holder}.pem"), Path.Combine(place, $"{holder}.key"));
            if (Path.GetFullPath(key) == Path.GetFullPath(run.Credentials))
            {
                throw new ArgumentException($"The certificate's key would replace the credentials in '{key}'. Choose another --directory.");
            }

            var named = parsed.GetValue(hosts) is [_, ..] given ? given
                : File.Exists(file) ? CertificateFields.HostsOf(CertificateAuthority.ReadAll(file)[0])
                : [];
            using var old = PeerCertificate.FindAll(file).FirstOrDefault();
            var ownKey = OwnKeyFor(key, credentials);
            using var machine = (ECDsa)Pem.ReadKey(ownKey);
            using var endorser = (ECDsa)Pem.ReadKey(credentials.PrivateKeyPem);
            var request = new JoinRequest([holder], named, parsed.GetValue(days))
            {
                Key = OwnKey.Of(machine, KeyId.Of(credentials.PublicKey), endorser), ValidFrom = old?.NotBefore,
            };
            var answer = await new JoinClient(credentials, run.Gateways, run.Deadline, TimeProvider.System)
                .AskAsync(request, run.Cancellation);

            // For an application, the hub signs for the key of the credentials.
            using var made = Pem.RequireCertificates(answer.Certificates[holder])[0];
            var isOwn = CertificateFields.IsOf(made, machine);
            var signed = isOwn ? ownKey : credentials.PrivateKeyPem;
            PrivateFiles.CreateDirectory(place);
            var notes = isOwn
                ? CertificateNotes.Line(CertificateNotes.Credentials, Path.GetFullPath(run.Credentials))
                    + CertificateNotes.Line(CertificateNotes.Gateway, string.Join(',', run.Gateways))
                : "";
            new RenewedFiles(notes + answer.Certificates[holder], answer.Authorities, signed).Install(CertificateFiles.Of(file));
            if (old is not null && CertificateFields.FindMissingHosts(made, CertificateFields.HostsOf(old)) is [_, ..] lost)
            {
                run.Warn(
                    $"the certificate no longer names {string.Join(", ", lost)}. To keep a host, repeat this with a --host for each one.");
            }

            if (named.Length == 0 && JoinRequest.RegionOf(credentials.Principal) is not null)
            {
                run.Warn("the certificate names no host, so curl, browsers and Prometheus will refuse it. To name one, repeat this with --host.");
            }

            return await tell(run, file);
        });
    }

    /// <summary>
    /// A machine keeps its key while it uses the same credentials. With others it gets a new one, which outlasts the removal of the old.
    /// </summary>
    private static string OwnKeyFor(string file, Credentials credentials)
    {
        var heading = $"admitted by key {KeyId.Of(credentials.PublicKey)}\n";
        if (File.Exists(file) && File.ReadAllText(file) is var kept && kept.StartsWith(heading, StringComparison.Ordinal))
        {
            return kept;
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return $"{heading}{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    private static string HolderOf(string? name, string principal)
    {
        if (name is null && JoinRequest.RegionOf(principal) is { } region)
        {
            throw new ArgumentException($"Name the node of region {region}, for example: qs certificates join {region}-0");
        }

        var holder = AccessCommands.Check(name ?? principal);
        return $"{holder}.pem" == CertificateFiles.AuthorityFile
            ? throw new ArgumentException($"The name '{holder}' is taken by the files of the authority. Use another one.")
            : holder;
    }
}
