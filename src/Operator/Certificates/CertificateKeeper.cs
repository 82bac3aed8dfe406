using System.Security.Cryptography;
using System.Text;
using k8s;
using k8s.Models;
using Quicksilver.Core;

namespace Quicksilver.Operator;

/// <summary>Keeps the Secret with the authority, and signs all certificates with it.</summary>
/// <param name="ownCertificate">Path at which the operator keeps its own.</param>
internal sealed class CertificateKeeper(Spec spec, TlsSpec tls, KubernetesApi api, string ownCertificate, Action<string> log, TimeProvider time)
    : ICertificateKeeper
{
    /// <summary>The application that keeps all rights when certificates are limited.</summary>
    public const string OwnName = "admin";

    /// <summary>Certificates beyond the pods of a region, so that a new pod need not wait for its own.</summary>
    public const int Spare = 8;

    private const int MaxHubMembers = 5;

    public const string SignerAnnotation = "quicksilver-orleans/signer";

    /// <summary>How long before its end a generated authority is renewed. Applications need that time to get its new certificate.</summary>
    private static readonly TimeSpan AuthorityMargin = TimeSpan.FromDays(2 * 365);

    private Dictionary<string, byte[]> _own = [];
    private IDictionary<string, byte[]>? _inUse;

    public TimeSpan Life => TimeSpan.FromDays(tls.Days);

    public IReadOnlyList<string> Warnings { get; private set; } = [];

    /// <summary>The last authority that has passed all checks; null before that. Owned by the caller.</summary>
    public Authority? OpenAuthority() => _inUse is null ? null : Authority.Read(_inUse, tls, time.GetUtcNow());

    public async Task KeepAsync(IReadOnlyList<NodeSet> sets, bool mayStartHub, CancellationToken cancellation)
    {
        var published = await api.FindConfigMapAsync(tls.AuthoritiesConfigMap, cancellation);
        var (content, now) = (await KeepAuthorityAsync(hasExisted: published is not null, cancellation), time.GetUtcNow());
        using var authority = Authority.Read(content, tls, now);
        authority.Verify(tls, [.. sets.SelectMany(set => set.Spec.Hosts).Union(tls.Applications.SelectMany(one => one.Hosts))], now);
        Warnings = authority.WarningAt(now, tls) is { } warning ? [warning] : [];
        await PublishAsync(published ?? new() { Metadata = new() { Name = tls.AuthoritiesConfigMap } }, authority, cancellation);
        KeepOwn(authority);
        _inUse = content;
        foreach (var set in sets)
        {
            var isHub = set.Spec.Role == SetRole.Hub;
            var count = isHub ? MaxHubMembers : Math.Max(set.Replicas, set.Spec.Size) + Spare;
            var bundle = new CertificateBundle(set.Spec.Region, set.Spec.FirstNodes(count), set.Spec.Hosts, Life)
            {
                HasAuthority = isHub && tls.HubSigns,
            };
            await KeepAsync(set.Spec.CertificatesSecret, bundle, KubernetesApi.ReferTo(set), mayCreate: mayStartHub || !isHub);
        }

        var deployment = await api.ReferToDeploymentAsync(spec.Name, cancellation);
        foreach (var application in tls.Applications)
        {
            await KeepAsync(application.Secret, new(null, [application.Name], application.Hosts, Life), deployment, mayCreate: true);
        }

        if (spec.DashboardUsers is { } users && await api.FindSecretAsync(users, cancellation) is null)
        {
            var line = Encoding.ASCII.GetBytes($"admin {RandomNumberGenerator.GetHexString(64, lowercase: true)}\n");
            var data = new Dictionary<string, byte[]> { ["users"] = line };
            await api.SaveAsync(new V1Secret { Metadata = new() { Name = users }, Data = data }, cancellation);
        }

        async Task KeepAsync(string name, CertificateBundle bundle, V1OwnerReference owner, bool mayCreate)
        {
            var secret = await api.FindSecretAsync(name, cancellation);
            if ((secret is not null || mayCreate) && bundle.Update(secret?.Data ?? new Dictionary<string, byte[]>(), authority, time.GetUtcNow()) is { } files)
            {
                var metadata = secret?.Metadata ?? new() { Name = name, OwnerReferences = [owner] };
                await api.SaveAsync(new V1Secret { Metadata = metadata, Data = files }, cancellation);
                log($"wrote the certificates in the Secret {name}");
            }
        }
    }

    /// <summary>Throws <see cref="OperatorException"/> if the authority does not fit the certificates that are in use.</summary>
    private async Task PublishAsync(V1ConfigMap map, Authority authority, CancellationToken cancellation)
    {
        var signer = map.GetAnnotation(SignerAnnotation);
        var trusted = map.Data?.TryGetValue(CertificateFiles.AuthorityFile, out var text) == true ? text : null;
        if (signer == authority.Signer && trusted == authority.Trusted)
        {
            return;
        }

        if (signer is not null && trusted is not null && authority.ConflictWith(signer, trusted) is { } conflict)
        {
            throw new OperatorException($"{conflict}. No certificate was changed. "
                + $"To replace them all at once, which locks out every application, delete the ConfigMap {map.Name()}.");
        }

        map.SetAnnotation(SignerAnnotation, authority.Signer);
        map.Data = new Dictionary<string, string> { [CertificateFiles.AuthorityFile] = authority.Trusted };
        await api.SaveAsync(map, cancellation);
    }

    /// <summary>Returns the content of its Secret.</summary>
    private async Task<IDictionary<string, byte[]>> KeepAuthorityAsync(bool hasExisted, CancellationToken cancellation)
    {
        var (name, now) = (tls.AuthoritySecret, time.GetUtcNow());
        var secret = await api.FindSecretAsync(name, cancellation);
        if (secret is null && !tls.Generate)
        {
            throw new OperatorException($"waiting for the Secret {name} with the authority");
        }

        if (secret is null && hasExisted)
        {
            // A new one would lock out every application, and the regions in other clusters.
            throw new OperatorException($"The Secret {name} with the authority is gone. Create it again from your copy. "
                + $"To have a new authority made instead, delete the ConfigMap {tls.AuthoritiesConfigMap}.");
        }

        if (secret is null)
        {
            // It has no owner, so it outlives the release.
            var data = Authority.Generate(tls.Cluster ?? tls.DefaultCluster, now);
            secret = await api.SaveAsync(new V1Secret { Metadata = new() { Name = name }, Type = "kubernetes.io/tls", Data = data }, cancellation);
            log($"made the authority in the Secret {name}");
        }

        secret.Data ??= new Dictionary<string, byte[]>();
        using var authority = tls.Generate ? Authority.Read(secret.Data, tls, now) : null;
        if (authority is not null && authority.Expires - now <= AuthorityMargin)
        {
            secret.Data = Authority.Generate(authority.Cluster, now, authority);
            await api.SaveAsync(secret, cancellation);
            log($"renewed the authority in the Secret {name}");
        }

        return secret.Data;
    }

    private void KeepOwn(Authority authority)
    {
        if (new CertificateBundle(null, [OwnName], [], Life).Update(_own, authority, time.GetUtcNow()) is not { } files)
        {
            return;
        }

        foreach (var (name, bytes) in files)
        {
            PrivateFiles.Replace(Path.Combine(Path.GetDirectoryName(ownCertificate)!, name), Encoding.ASCII.GetString(bytes), isSecret: true);
        }

        _own = files;
    }
}
