using System.Globalization;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>Says why a certificate is not valid under the trusted authorities.</summary>
internal static class ChainProblems
{
    public const string OtherAuthority = "the certificate is not from this cluster's authority";

    public const string NoName = "the certificate does not name a node or application: it needs exactly one subject alternative name "
        + "quicksilver://CLUSTER/REGION/NODE or quicksilver://CLUSTER/APPLICATION";

    /// <param name="chain">Could not be built.</param>
    public static string Of(X509Chain chain, DateTimeOffset now)
    {
        var flags = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, one) => all | one.Status);
        var elements = chain.ChainElements.ToList();

        // Nothing is quoted of a certificate before one of our authorities is known to have signed it: it would go into the log.
        if (elements.Count == 0 || flags.HasFlag(X509ChainStatusFlags.NotSignatureValid)
            || !chain.ChainPolicy.CustomTrustStore.Any(authority => authority.RawDataMemory.Span.SequenceEqual(elements[^1].Certificate.RawDataMemory.Span)))
        {
            return OtherAuthority;
        }

        if (flags.HasFlag(X509ChainStatusFlags.PartialChain))
        {
            return $"the authority '{elements[^1].Certificate.Subject}' is an intermediate one, and its root is not among the trusted authorities";
        }

        foreach (var element in elements)
        {
            var certificate = element.Certificate;
            var which = element == elements[0] ? "the certificate" : $"the certificate of the authority '{certificate.Subject}'";
            var (from, to) = (certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());
            foreach (var status in element.ChainElementStatus)
            {
                return status.Status switch
                {
                    // The date shows a wrong clock. With the time of day, a node would log each attempt of a caller as a new reason.
                    X509ChainStatusFlags.NotTimeValid => $"{which} is valid from {from:u} to {to:u}, "
                        + string.Create(CultureInfo.InvariantCulture, $"and today is {now.UtcDateTime:yyyy-MM-dd}: ")
                        + (now.UtcDateTime < from ? "it is not valid yet. Check the clocks" : "it has expired"),
                    X509ChainStatusFlags.InvalidBasicConstraints or X509ChainStatusFlags.NotValidForUsage =>
                        $"{which} does not permit this chain: an authority needs CA:true, the key usage keyCertSign, and a sufficient path length",
                    X509ChainStatusFlags.HasNotSupportedCriticalExtension => $"{which} has a critical extension that is not supported",
                    _ => $"{which} is not valid: {status.StatusInformation.Trim().TrimEnd('.')}",
                };
            }
        }

        return $"the certificate is not valid ({flags})";
    }
}

/// <summary>A client of the HTTP port does not trust the certificate of a server.</summary>
internal sealed class UntrustedNodeException(string problem) : AuthenticationException($"The server is not trusted: {problem}.")
{
    public string Problem { get; } = problem;
}
