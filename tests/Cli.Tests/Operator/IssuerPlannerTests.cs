using System.Buffers.Text;
using System.Text;
using Quicksilver.Operator;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: nodes look for the keys where the cluster publishes them. Method: the planned command, which is not run.</summary>
public sealed class IssuerPlannerTests
{
    [Theory]
    [InlineData("https://kubernetes.default.svc.cluster.local", "", " --keys-url https://kubernetes.default.svc/openid/v1/jwks")]
    [InlineData("https://oidc.eks.eu-west-1.amazonaws.com/id/A1", null, " --keys-url none")]
    [InlineData("https://oidc.eks.cn-north-1.amazonaws.com.cn/id/A1", "", " --keys-url none")]
    [InlineData("https://oidc-eks.eu-west-1.api.aws/id/A1", null, " --keys-url none")]
    [InlineData("https://oidc.eks.eu-west-1.amazonaws.com/id/A1", "https://keys.example", " --keys-url https://keys.example")]
    public void Issuers_of_EKS_use_discovery_unless_a_value_names_the_keys(string issuer, string? keys, string option)
    {
        var token = $"e30.{Base64Url.EncodeToString(Encoding.ASCII.GetBytes($$"""{"iss":"{{issuer}}"}"""))}.x";
        Assert.Equal(
            $"access issuer add k8s-eu {issuer} --audience quicksilver --regions eu,ap{option}",
            IssuerPlanner.Next("k8s-eu", ["eu", "ap", "ap"], keys, () => token, new HashSet<string>())!.Line);
    }
}
