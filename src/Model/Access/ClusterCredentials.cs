using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Makes credentials for a <see cref="ClusterUuid"/>, which the library of <see cref="Credentials"/> does not know.</summary>
internal static class ClusterCredentials
{
    extension(Credentials)
    {
        public static Credentials Create(string principal, ClusterUuid cluster, X509Certificate2Collection authorities) =>
            Credentials.WithNewKey(principal, cluster.ToString(), authorities);
    }
}
