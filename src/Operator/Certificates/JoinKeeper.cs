using System.Globalization;
using System.Text;
using k8s;
using k8s.Models;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>
/// Keeps the certificates of a release that has only the credentials of its region. The operator and the backup job are nodes of that
/// region by their certificates. Invariant: the operator's own is in a Secret, so that it starts without the hub.
/// </summary>
/// <param name="ownCertificate">Path at which the operator keeps its own.</param>
internal sealed class JoinKeeper(Spec spec, TlsSpec tls, KubernetesApi api, string ownCertificate, Action<string> log, TimeProvider time)
    : ICertificateKeeper
{
    private readonly JoinedCertificates _hub = new(
        [.. spec.Upstreams.Select(gateway => string.Create(CultureInfo.InvariantCulture, $"{gateway[..gateway.LastIndexOf(':')]}:{NodePorts.Http}"))],
        tls.Days, time);

    public IReadOnlyList<string> Warnings { get; private set; } = [];

    public async Task KeepAsync(IReadOnlyList<NodeSet> sets, bool mayStartHub, CancellationToken cancellation)
    {
        var ownSecret = $"{spec.Name}-certificate";
        KeepOwn((await api.FindSecretAsync(ownSecret, cancellation))?.Data);
        using var credentials = await ReadCredentialsAsync(sets[0].Spec.Region, cancellation);
        var deployment = await api.ReferToDeploymentAsync(spec.Name, cancellation);
        string? problem = null;
        var own = await KeepAsync(ownSecret, deployment, [spec.Name], []);
        KeepOwn(own);
        await PublishAsync(own, cancellation);
        foreach (var set in sets)
        {
            var count = Math.Max(set.Replicas, set.Spec.Size);
            var holders = set.Spec.FirstNodes(count + CertificateKeeper.Spare);
            await KeepAsync(set.Spec.CertificatesSecret, KubernetesApi.ReferTo(set), holders, set.Spec.Hosts, needed: Math.Max(count, 1));
        }

        if (spec.Backup is { } backup)
        {
            await KeepAsync(backup.Secret, deployment, [BackupSecret.Application], [],
                finish: files => BackupSecret.OfCertificate(files, null).Files);
        }

        Warnings = problem is null ? [] : [$"The certificates are not renewed. {problem}"];

        // Without the hub, the files stay. That is a failure only if one of the first holders has no certificate.
        async Task<IDictionary<string, byte[]>> KeepAsync(
            string name, V1OwnerReference owner, List<string> holders, IReadOnlyList<string> hosts, int needed = 1,
            Func<Dictionary<string, byte[]>, IDictionary<string, byte[]>>? finish = null)
        {
            var secret = await api.FindSecretAsync(name, cancellation);
            var files = secret?.Data ?? new Dictionary<string, byte[]>();
            try
            {
                if (problem is null && await _hub.UpdateAsync(files, credentials, holders, hosts, cancellation) is { } updated)
                {
                    files = finish?.Invoke(updated) ?? updated;
                    var metadata = secret?.Metadata ?? new() { Name = name, OwnerReferences = [owner] };
                    await api.SaveAsync(new V1Secret { Metadata = metadata, Data = files }, cancellation);
                    log($"wrote the certificates in the Secret {name}");
                }
            }
            catch (QuicksilverException e)
            {
                problem = e.Code == QuicksilverErrorCode.Unavailable
                    ? $"{e.Message} The hub's release needs tls.hubSigns=true, and limited certificates."
                    : $"The hub refuses the credentials in the Secret {tls.CredentialsSecret}: {e.Message}";
            }

            return holders.Take(needed).All(holder => files.ContainsKey($"{holder}.pem"))
                ? files
                : throw new OperatorException($"waiting for the certificates of the Secret {name}. {problem}");
        }
    }

    private async Task<Credentials> ReadCredentialsAsync(string region, CancellationToken cancellation)
    {
        var (name, principal) = (tls.CredentialsSecret!, $"{CertificateRow.Regions}.{region}");
        var advice = $"Make them at the hub with 'qs access add {principal} --output {region}.key', "
            + $"and run 'kubectl create secret generic {name} --from-file={region}.key' here.";
        if ((await api.FindSecretAsync(name, cancellation))?.Data?.Values.ToList() is not [var bytes])
        {
            throw new OperatorException($"waiting for the Secret {name}, with the credentials as its only file. {advice}");
        }

        try
        {
            // The reader detects a byte-order mark.
            using var reader = new StreamReader(new MemoryStream(bytes));
            var credentials = Credentials.Parse(await reader.ReadToEndAsync(cancellation));
            if (credentials.Principal == principal)
            {
                return credentials;
            }

            credentials.Dispose();
            throw new OperatorException($"The Secret {name} has the credentials of '{credentials.Principal}', not of region {region}. {advice}");
        }
        catch (FormatException e)
        {
            throw new OperatorException($"The Secret {name} cannot be used: {e.Message} {advice}", e);
        }
    }

    /// <summary>With the <see cref="Authority.Signer"/>, against which a copy of the authority is checked if the hub moves here.</summary>
    private async Task PublishAsync(IDictionary<string, byte[]> own, CancellationToken cancellation)
    {
        var authorities = Encoding.ASCII.GetString(own[CertificateFiles.AuthorityFile]);
        var certificates = Pem.RequireCertificates(Encoding.ASCII.GetString(own[$"{spec.Name}.pem"]));
        using var chain = NodeTrust.ChainOf(certificates, Pem.ReadCertificates(authorities), time.GetUtcNow());
        chain.Build(certificates[0]);
        var signer = $"{PeerName.Of(certificates[0])!.Cluster} {KeyId.Of(chain.ChainElements[^1].Certificate)}";
        var map = await api.FindConfigMapAsync(tls.AuthoritiesConfigMap, cancellation)
            ?? new() { Metadata = new() { Name = tls.AuthoritiesConfigMap } };
        if (map.Data?.Values.SequenceEqual([authorities]) != true || map.GetAnnotation(CertificateKeeper.SignerAnnotation) != signer)
        {
            map.SetAnnotation(CertificateKeeper.SignerAnnotation, signer);
            map.Data = new Dictionary<string, string> { [CertificateFiles.AuthorityFile] = authorities };
            await api.SaveAsync(map, cancellation);
        }
    }

    private void KeepOwn(IDictionary<string, byte[]>? files)
    {
        if (files is null)
        {
            return;
        }

        var paths = CertificateFiles.Of(ownCertificate);
        (string Name, string Path)[] copies =
            [(CertificateFiles.AuthorityFile, paths.Authorities), ($"{spec.Name}.key", paths.Key), ($"{spec.Name}.pem", paths.Certificate)];
        foreach (var (name, path) in copies)
        {
            if (Encoding.ASCII.GetString(files[name]) is var text && (!File.Exists(path) || File.ReadAllText(path) != text))
            {
                PrivateFiles.Replace(path, text, isSecret: true);
            }
        }
    }
}
