using Microsoft.Extensions.Configuration;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The settings <c>Discovery</c>.</summary>
internal static class DiscoverySettings
{
    /// <summary>Null if none is set. Throws <see cref="ConfigurationException"/>.</summary>
    public static DiscoveryAccess? Read(IConfigurationSection section)
    {
        var server = section.Text(KnownSettings.DiscoveryServer);
        var token = section.Text(KnownSettings.DiscoveryTokenFile);
        var authorities = section.Text(KnownSettings.DiscoveryAuthorities);
        if ((server ?? token ?? authorities) is null)
        {
            return null;
        }

        if (!Uri.TryCreate(server, UriKind.Absolute, out var url) || url is not { Scheme: "https", PathAndQuery: "/", UserInfo: "" })
        {
            throw new ConfigurationException(
                KnownSettings.DiscoveryServer.Name, server,
                "set the only server that gets the token, such as https://kubernetes.default.svc.");
        }

        if (authorities is not null && !File.Exists(authorities))
        {
            throw new ConfigurationException(KnownSettings.DiscoveryAuthorities.Name, authorities, "there is no such file.");
        }

        // The value is not shown: it may be the token itself.
        return File.Exists(token)
            ? new(url, token, authorities)
            : throw new ConfigurationException(KnownSettings.DiscoveryTokenFile.Name, "...", "set the path of a file that exists.");
    }
}
