using System.Reflection;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans;
using Orleans.Serialization.TypeSystem;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: the wire contract changes only on purpose. Method: everything Orleans puts on the wire, written out by reflection and
/// compared with the committed manifest. After an intended change run the test with QS_WRITE_GOLDEN=1 and commit the manifest
/// together with what changed. A line may go only if the last release does not need it, and its id is then retired.
/// </summary>
public sealed class ContractManifestTests
{
    private static readonly Assembly[] Assemblies =
        [.. new[] { typeof(Revision), typeof(IExternalContract), typeof(LogPage), typeof(Problem), typeof(INodeService) }.Select(type => type.Assembly)];

    [Fact]
    public void The_contract_is_the_one_in_the_manifest()
    {
        var path = Repository.PathOf("src", "Cluster", "contract-manifest.txt");
        var actual = Describe();
        if (Environment.GetEnvironmentVariable("QS_WRITE_GOLDEN") == "1")
        {
            File.WriteAllText(path, actual);
        }

        Assert.Equal(File.ReadAllText(path), actual);
    }

    /// <summary>The last release may still send these fields, which must not be read as others.</summary>
    [Theory]
    [InlineData("qs.NodeStatus", 24u)]
    [InlineData("qs.OpenPullRequest", 8u)]
    [InlineData("qs.OpenSnapshotRequest", 7u)]
    [InlineData("qs.PeerRequest", 4u)]
    [InlineData("qs.RegionReport", 3u)]
    [InlineData("qs.ReaderCount", 1u, 2u, 3u, 4u)]
    [InlineData("qs.ReaderRecord", 9u)]
    [InlineData("qs.ReaderSummary", 3u)]
    [InlineData("qs.ReaderTableStatus", 3u)]
    public void Retired_id_is_not_used_again(string alias, params uint[] retired) =>
        Assert.Empty(Members(Records().Single(type => AliasOf(type) == alias)).Select(member => member.Id).Intersect(retired));

    [Fact]
    public void Everything_on_the_wire_has_an_alias_of_its_own()
    {
        var aliases = WireTypes().Select(type => type.GetCustomAttribute<AliasAttribute>(inherit: false)?.Alias).ToList();
        Assert.DoesNotContain(null, aliases);
        Assert.Equal(aliases.Count, aliases.Distinct().Count());
        Assert.All(aliases, alias => Assert.StartsWith("qs.", alias, StringComparison.Ordinal));
    }

    /// <summary>
    /// Orleans sends the name of each result's type, and of each value whose type is not the declared one. A name without an alias has the
    /// namespace and the assembly, so a move of the type would change it.
    /// </summary>
    [Fact]
    public void Only_the_payload_is_named_on_the_wire_without_an_alias_and_it_keeps_its_name()
    {
        var methods = GrainInterfaces().SelectMany(type => type.GetMethods()).Where(method => !method.IsStatic).ToList();
        var declared = methods.SelectMany(method => method.GetParameters()).Select(parameter => parameter.ParameterType)
            .Concat(Records().SelectMany(Members).Select(member => member.Type));
        var named = declared.SelectMany(PartsOf).Where(type => type.IsInterface || type.IsAbstract)
            .Concat(methods.Select(method => method.ReturnType))
            .SelectMany(PartsOf).Where(type => Assemblies.Contains(type.Assembly) && !type.IsGenericParameter);
        Assert.Equal([typeof(Payload)], named.Where(type => !type.IsDefined(typeof(AliasAttribute), inherit: false)).Distinct());

        var services = new ServiceCollection();
        SharedSerializer.OfClients.AddTo(services);
        using var provider = services.BuildServiceProvider();
        var names = provider.GetRequiredService<TypeConverter>();
        const string Released = "Quicksilver.Model.Payload,Quicksilver.Orleans.Model";
        Assert.Equal((Released, typeof(Payload)), (names.Format(typeof(Payload)), names.Parse(Released)));
    }

    [Fact]
    public void Every_grain_method_has_an_alias_and_a_token_that_comes_last()
    {
        foreach (var method in GrainInterfaces().SelectMany(type => type.GetMethods().Where(method => !method.IsStatic)))
        {
            Assert.NotNull(method.GetCustomAttribute<AliasAttribute>(inherit: false));
            var tokens = method.GetParameters().Where(parameter => parameter.ParameterType == typeof(CancellationToken)).ToList();
            Assert.All(tokens, token => Assert.Equal(method.GetParameters().Length - 1, token.Position));
        }
    }

    private static IEnumerable<Type> GrainInterfaces() => Assemblies.SelectMany(assembly => assembly.GetTypes())
        .Where(type => type.IsInterface && typeof(IAddressable).IsAssignableFrom(type))
        .OrderBy(AliasOf, StringComparer.Ordinal);

    private static IEnumerable<Type> Records() => Assemblies.SelectMany(assembly => assembly.GetTypes())
        .Where(type => type.GetCustomAttribute<GenerateSerializerAttribute>(inherit: false) is not null)
        .OrderBy(AliasOf, StringComparer.Ordinal);

    private static IEnumerable<Type> WireTypes() => GrainInterfaces().Concat(Records());

    private static string Describe()
    {
        var text = new StringBuilder("# What crosses a process boundary. A line never changes, and goes only if the last release does not need it.\n");
        foreach (var type in GrainInterfaces())
        {
            text.Append('\n').Append("grain ").Append(AliasOf(type)).Append(" (").Append(type.Name).Append(")\n");
            foreach (var method in type.GetMethods().Where(method => !method.IsStatic).OrderBy(AliasOf, StringComparer.Ordinal))
            {
                text.Append("  ").Append(AliasOf(method)).Append('(')
                    .AppendJoin(", ", method.GetParameters().Select(parameter => NameOf(parameter.ParameterType))).Append(") -> ")
                    .Append(NameOf(method.ReturnType)).Append('\n');
            }
        }

        foreach (var type in Records())
        {
            text.Append('\n').Append("record ").Append(AliasOf(type)).Append(" (").Append(type.Name).Append(")\n");
            foreach (var (id, name, memberType) in Members(type))
            {
                text.Append("  ").Append(id).Append(' ').Append(name).Append(": ").Append(NameOf(memberType)).Append('\n');
            }
        }

        // These travel as numbers, or inside of payloads.
        Type[] packed = [typeof(ErrorReasons), typeof(ReaderReasons), typeof(ProblemKind), typeof(RowState), typeof(CommandKind), typeof(CommandOptions)];
        var methods = GrainInterfaces().SelectMany(type => type.GetMethods());
        var enums = Records().SelectMany(Members).Select(member => member.Type)
            .Concat(methods.SelectMany(method => method.GetParameters().Select(parameter => parameter.ParameterType).Append(method.ReturnType)))
            .Concat(Assemblies.SelectMany(assembly => assembly.GetExportedTypes()))
            .SelectMany(PartsOf).Where(type => type.IsEnum).Union(packed);
        foreach (var type in enums.OrderBy(type => type.Name, StringComparer.Ordinal))
        {
            text.Append('\n').Append("enum ").Append(type.Name).Append(" : ").Append(Enum.GetUnderlyingType(type).Name).Append('\n');
            foreach (var value in Enum.GetValues(type))
            {
                text.Append("  ").Append(Convert.ToInt64(value, System.Globalization.CultureInfo.InvariantCulture)).Append(' ').Append(value).Append('\n');
            }
        }

        return text.ToString();
    }

    private static IEnumerable<(uint Id, string Name, Type Type)> Members(Type type)
    {
        const BindingFlags All = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        var properties = type.GetProperties(All).Select(member => (member.GetCustomAttribute<IdAttribute>(), member.Name, member.PropertyType));
        var fields = type.GetFields(All).Select(member => (member.GetCustomAttribute<IdAttribute>(), member.Name, member.FieldType));
        return properties.Concat(fields)
            .Where(member => member.Item1 is not null && !member.Name.StartsWith('<'))
            .Select(member => (member.Item1!.Id, member.Name, member.Item3))
            .OrderBy(member => member.Id);
    }

    private static IEnumerable<Type> PartsOf(Type type) =>
        type.HasElementType ? PartsOf(type.GetElementType()!) : type.GenericTypeArguments.SelectMany(PartsOf).Append(type);

    private static string AliasOf(MemberInfo member) => member.GetCustomAttribute<AliasAttribute>(inherit: false)?.Alias ?? member.Name;

    private static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(NameOf))}>"
        : type.Name;
}
