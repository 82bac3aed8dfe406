using System.Reflection;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage.Tests;

/// <summary>Goal: no function is declared otherwise than by the binding, also after an upgrade. A wrong type would corrupt memory.</summary>
public sealed class RocksDbApiTests
{
    [Fact]
    public void Every_function_has_a_signature_of_the_binding()
    {
        var declared = SignaturesOf(typeof(RocksDbApi));
        Assert.NotEmpty(declared);
        Assert.Empty(declared.Except(SignaturesOf(typeof(RocksDbSharp.Native))));
    }

    private static List<string?> SignaturesOf(Type type) =>
        [.. type.GetMethods(BindingFlags.Public | BindingFlags.Instance).Where(method => method.IsAbstract).Select(method => method.ToString())];
}
