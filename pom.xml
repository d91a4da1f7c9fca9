<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>dev.belay</groupId>
  <artifactId>belay</artifactId>
  <version>${revision}</version>
  <packaging>pom</packaging>
  <name>Belay</name>
  <description>High availability and fault tolerance for KVM virtual machines</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
      <url>https://www.apache.org/licenses/LICENSE-2.0</url>
    </license>
  </licenses>

  <modules>
    <module>actors</module>
    <module>persistence</module>
    <module>cluster-node</module>
    <module>deployment</module>
    <module>src/test</module>
  </modules>

  <properties>
    <!-- The next release. A package of what comes before it is called 0.5.0~snapshot with its time. -->
    <revision>0.5.0-SNAPSHOT</revision>
    <!-- What looks for mistakes while compiling. -Dbelay.checks=-Xlint:none leaves it out, for a quick try. -->
    <belay.checks>-Xplugin:ErrorProne -XepDisableWarningsInGeneratedCode -XepExcludedPaths:.*/generated-sources/.* -XepOpt:NullAway:OnlyNullMarked=true -XepOpt:NullAway:JSpecifyMode=true -XepOpt:NullAway:ExcludedFieldAnnotations=picocli.CommandLine.Spec,picocli.CommandLine.Parameters,picocli.CommandLine.ParentCommand -Xep:NullAway:ERROR -Xep:MissingCasesInEnumSwitch:ERROR -Xep:StatementSwitchToExpressionSwitch:OFF</belay.checks>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2026-11-01T00:00:00Z</project.build.outputTimestamp>
    <maven.compiler.release>25</maven.compiler.release>
    <scala>2.13</scala>
    <ratis>3.3.1</ratis>
    <logback>1.6.10</logback>
    <slf4j>2.0.20</slf4j>
    <prometheus>1.10.0</prometheus>
    <record-builder>53</record-builder>
    <!-- JVMs for the untagged tests of actors and cluster-node. -->
    <belay.forks>1</belay.forks>
    <belay.test.jit>-XX:TieredStopAtLevel=1</belay.test.jit>
    <belay.test.heap>512m</belay.test.heap>
    <!-- The build directory of each module. ./belay runs Error Prone in another one, beside the tests. -->
    <belay.target>target</belay.target>
    <!-- The console's libraries that only npm has. cluster-node fetches them; each has a SHA-512 of its tarball. -->
    <!-- noVNC: shows guests' screens. -->
    <npm.novnc>@novnc/novnc@1.7.0</npm.novnc>
    <npm.novnc.sha512>b9c1093b1e13d9abc844295ea1d93b6286d98f93b619ad8078b7d0ebd03fca31bd1c76dadbe3c38304a437716db6b986fbbd191b1db5b0494d168b8ad77473c8</npm.novnc.sha512>
    <!-- xterm.js: a terminal for guests' serial consoles. -->
    <npm.xterm>@xterm/xterm@6.0.0</npm.xterm>
    <npm.xterm.sha512>4d0c037501adc300edfb67202832e7d0845a4b162ed6d4948e029aad20e450cd193624915c5a63c44b2f73f66073992ae68989f95d1af3f908336583dec30e62</npm.xterm.sha512>
    <!-- Checks the accessibility of the console in the browser tests; deployment/setup/axe.sh fetches it. -->
    <npm.axe>axe-core@4.14.2</npm.axe>
    <npm.axe.sha512>3cec8388c51c06562f28bc5b753dfb91e4eb1e65cfca92f999d49b237b5e2f50f48550f85b2464cffa9267cc604bec671dfd745b671dd52b3a5733165fb71558</npm.axe.sha512>
  </properties>

  <!-- Every dependency of every module is named here once, with its reason. Modules repeat no version. -->
  <dependencyManagement>
    <dependencies>
      <!-- Actors, cluster membership, sharding, event sourcing: what Belay is written in. -->
      <dependency>
        <groupId>org.apache.pekko</groupId>
        <artifactId>pekko-bom_${scala}</artifactId>
        <version>1.7.0</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- The collections and futures in Pekko's extension points. -->
      <dependency>
        <groupId>org.scala-lang</groupId>
        <artifactId>scala-library</artifactId>
        <version>2.13.18</version>
      </dependency>
      <!-- Parses the HOCON settings of Belay and Pekko. -->
      <dependency>
        <groupId>com.typesafe</groupId>
        <artifactId>config</artifactId>
        <version>1.4.10</version>
      </dependency>
      <!-- The admin endpoint: HTTP server with streaming (SSE) on the same actor system. -->
      <dependency>
        <groupId>org.apache.pekko</groupId>
        <artifactId>pekko-http-bom_${scala}</artifactId>
        <version>1.3.0</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- Raft: replicates the journal to a majority before a write counts. -->
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-server</artifactId>
        <version>${ratis}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-client</artifactId>
        <version>${ratis}</version>
      </dependency>
      <!-- The interfaces and messages of Ratis that the journal implements and sends. -->
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-server-api</artifactId>
        <version>${ratis}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-common</artifactId>
        <version>${ratis}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-proto</artifactId>
        <version>${ratis}</version>
      </dependency>
      <!-- Ratis' shaded Protobuf and gRPC. Use the version that Ratis was built with. -->
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-thirdparty-misc</artifactId>
        <version>1.1.0</version>
      </dependency>
      <!-- Turns off Ratis' JMX reporting. -->
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-metrics-api</artifactId>
        <version>${ratis}</version>
      </dependency>
      <!-- Ratis' transport with flow control and snapshot installation. -->
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-grpc</artifactId>
        <version>${ratis}</version>
      </dependency>
      <!-- Ratis does not start without a metrics implementation. Its 3.3.1 could not be fetched. -->
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-metrics-default</artifactId>
        <version>3.3.0</version>
      </dependency>
      <!-- The embedded store under the journal's state machine: events on disk, not in memory. -->
      <dependency>
        <groupId>com.h2database</groupId>
        <artifactId>h2-mvstore</artifactId>
        <version>2.6.260</version>
      </dependency>
      <!-- Bytes of events and messages. -->
      <dependency>
        <groupId>com.esotericsoftware</groupId>
        <artifactId>kryo</artifactId>
        <version>5.7.1</version>
      </dependency>
      <!-- JSON of the API, QMP and lab; YAML of specs. -->
      <dependency>
        <groupId>tools.jackson</groupId>
        <artifactId>jackson-bom</artifactId>
        <version>3.3.1</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- Parses the YAML that users write, with the positions and merge keys that Jackson's parser hides. -->
      <dependency>
        <groupId>org.yaml</groupId>
        <artifactId>snakeyaml</artifactId>
        <version>2.7</version>
      </dependency>
      <!-- Renders the console's pages from state, and escapes user input. 7 kB of JavaScript. -->
      <dependency>
        <groupId>org.mvnpm</groupId>
        <artifactId>lit-html</artifactId>
        <version>3.3.3</version>
        <exclusions>
          <!-- Types for a compiler that is not used here. -->
          <exclusion>
            <groupId>org.mvnpm.at.types</groupId>
            <artifactId>trusted-types</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <!-- The console's load graphs: small, and without a build step. -->
      <dependency>
        <groupId>org.webjars.npm</groupId>
        <artifactId>uplot</artifactId>
        <version>1.6.30</version>
      </dependency>
      <!-- Password hashing (Argon2id) and certificate creation, which the JDK does not offer. -->
      <dependency>
        <groupId>org.bouncycastle</groupId>
        <artifactId>bcprov-jdk18on</artifactId>
        <version>1.87</version>
      </dependency>
      <!-- One-time codes (TOTP, RFC 6238). -->
      <dependency>
        <groupId>com.eatthepath</groupId>
        <artifactId>java-otp</artifactId>
        <version>0.4.0</version>
      </dependency>
      <!-- The QR code that sets up an authenticator app. -->
      <dependency>
        <groupId>io.nayuki</groupId>
        <artifactId>qrcodegen</artifactId>
        <version>1.8.0</version>
      </dependency>
      <!-- Recognizes common passwords and their variations. -->
      <dependency>
        <groupId>com.nulab-inc</groupId>
        <artifactId>zxcvbn</artifactId>
        <version>1.9.0</version>
      </dependency>
      <!-- Logins with LDAP and Active Directory. -->
      <dependency>
        <groupId>com.unboundid</groupId>
        <artifactId>unboundid-ldapsdk</artifactId>
        <version>7.0.7</version>
      </dependency>
      <!-- Logins with OpenID Connect. -->
      <dependency>
        <groupId>com.nimbusds</groupId>
        <artifactId>oauth2-oidc-sdk</artifactId>
        <version>11.39.1</version>
      </dependency>
      <!-- Checks the signatures of ID tokens. Keep to the series that oauth2-oidc-sdk uses. -->
      <dependency>
        <groupId>com.nimbusds</groupId>
        <artifactId>nimbus-jose-jwt</artifactId>
        <version>10.11.2</version>
      </dependency>
      <!-- Native XXH64 for comparing disks. The JDK's hashes are slow without the optimizing compiler, which nodes omit. -->
      <dependency>
        <groupId>at.yawk.lz4</groupId>
        <artifactId>lz4-java</artifactId>
        <version>1.17.1</version>
      </dependency>
      <!-- Reads the tar files of OVA and XVA exports. -->
      <dependency>
        <groupId>org.apache.commons</groupId>
        <artifactId>commons-compress</artifactId>
        <version>1.28.0</version>
      </dependency>
      <!-- Bounded and observed streams for imports. -->
      <dependency>
        <groupId>commons-io</groupId>
        <artifactId>commons-io</artifactId>
        <version>2.22.0</version>
      </dependency>
      <!-- Checksums of imported files. -->
      <dependency>
        <groupId>commons-codec</groupId>
        <artifactId>commons-codec</artifactId>
        <version>1.23.0</version>
      </dependency>
      <!-- XCP-ng compresses its exports with zstd. The classifier leaves out other platforms. -->
      <dependency>
        <groupId>com.github.luben</groupId>
        <artifactId>zstd-jni</artifactId>
        <version>1.6.0-3</version>
        <classifier>cloud</classifier>
      </dependency>
      <!-- Metrics in Prometheus' own form, with its rules for names and labels. -->
      <dependency>
        <groupId>io.prometheus</groupId>
        <artifactId>prometheus-metrics-exposition-textformats</artifactId>
        <version>${prometheus}</version>
      </dependency>
      <dependency>
        <groupId>io.prometheus</groupId>
        <artifactId>prometheus-metrics-model</artifactId>
        <version>${prometheus}</version>
      </dependency>
      <!-- Alerts by mail: SMTP with its logins and STARTTLS, and headers in which users' words stay text. -->
      <dependency>
        <groupId>org.eclipse.angus</groupId>
        <artifactId>angus-mail</artifactId>
        <version>2.0.5</version>
      </dependency>
      <!-- Alerts as SNMP traps and informs, with the authentication and encryption of version 3. -->
      <dependency>
        <groupId>org.snmp4j</groupId>
        <artifactId>snmp4j</artifactId>
        <version>3.13.2</version>
      </dependency>
      <!-- The APIs that Angus Mail implements. -->
      <dependency>
        <groupId>jakarta.mail</groupId>
        <artifactId>jakarta.mail-api</artifactId>
        <version>2.1.5</version>
      </dependency>
      <dependency>
        <groupId>jakarta.activation</groupId>
        <artifactId>jakarta.activation-api</artifactId>
        <version>2.1.4</version>
      </dependency>
      <!-- The command line: options, help texts, exit codes, tables. -->
      <dependency>
        <groupId>info.picocli</groupId>
        <artifactId>picocli</artifactId>
        <version>4.7.7</version>
      </dependency>
      <!-- The logging API of Belay, Pekko and Ratis. -->
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-api</artifactId>
        <version>${slf4j}</version>
      </dependency>
      <!-- What gRPC has to say comes by java.util.logging. -->
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>jul-to-slf4j</artifactId>
        <version>${slf4j}</version>
      </dependency>
      <!-- Log output of a node. -->
      <dependency>
        <groupId>ch.qos.logback</groupId>
        <artifactId>logback-classic</artifactId>
        <version>${logback}</version>
      </dependency>
      <dependency>
        <groupId>ch.qos.logback</groupId>
        <artifactId>logback-core</artifactId>
        <version>${logback}</version>
      </dependency>
      <!-- Nullness annotations, checked by NullAway at compile time. -->
      <dependency>
        <groupId>org.jspecify</groupId>
        <artifactId>jspecify</artifactId>
        <version>1.0.1</version>
      </dependency>
      <!-- Copies of a record that differ in one component: source code that is made while compiling. -->
      <dependency>
        <groupId>io.soabase.record-builder</groupId>
        <artifactId>record-builder-core</artifactId>
        <version>${record-builder}</version>
        <scope>provided</scope>
      </dependency>
      <!-- Tests only from here. -->
      <!-- A client of the data base in the guest of real programs. -->
      <dependency>
        <groupId>org.postgresql</groupId>
        <artifactId>postgresql</artifactId>
        <version>42.7.15</version>
        <exclusions>
          <exclusion>
            <groupId>org.checkerframework</groupId>
            <artifactId>checker-qual</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <!-- The test framework. The project is fixed to JUnit 5. -->
      <dependency>
        <groupId>org.junit</groupId>
        <artifactId>junit-bom</artifactId>
        <version>5.14.5</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- Assertions with readable failure messages. -->
      <dependency>
        <groupId>org.assertj</groupId>
        <artifactId>assertj-core</artifactId>
        <version>3.27.7</version>
        <scope>test</scope>
      </dependency>
      <!-- Waiting for a condition in tests with real processes; never in tests of the core. -->
      <dependency>
        <groupId>org.awaitility</groupId>
        <artifactId>awaitility</artifactId>
        <version>4.4.1</version>
        <scope>test</scope>
      </dependency>
      <!-- Module walls and purity of the decision core, held by tests. -->
      <dependency>
        <groupId>com.tngtech.archunit</groupId>
        <artifactId>archunit</artifactId>
        <version>1.5.1</version>
        <scope>test</scope>
      </dependency>
      <!-- Lets tests validate API responses against the OpenAPI document. -->
      <dependency>
        <groupId>com.networknt</groupId>
        <artifactId>json-schema-validator</artifactId>
        <version>3.0.9</version>
        <scope>test</scope>
      </dependency>
      <!-- Our own modules. -->
      <dependency>
        <groupId>dev.belay</groupId>
        <artifactId>belay-actors</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.belay</groupId>
        <artifactId>belay-persistence</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.belay</groupId>
        <artifactId>belay-cluster-node</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.belay</groupId>
        <artifactId>belay-deployment</artifactId>
        <version>${project.version}</version>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <!-- What every module has. -->
  <dependencies>
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
    </dependency>
    <dependency>
      <groupId>io.soabase.record-builder</groupId>
      <artifactId>record-builder-core</artifactId>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-params</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-engine</artifactId>
      <scope>test</scope>
    </dependency>
    <!-- Writes down when each class began and ended, also where several run side by side: for src/test/slowest.sh. -->
    <dependency>
      <groupId>org.junit.platform</groupId>
      <artifactId>junit-platform-reporting</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
    </dependency>
  </dependencies>

  <build>
    <directory>${project.basedir}/${belay.target}</directory>
    <pluginManagement>
      <plugins>
        <plugin>
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>exec-maven-plugin</artifactId>
          <version>3.8.1</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-dependency-plugin</artifactId>
          <version>3.11.0</version>
          <!-- For dependency:analyze, which sees only what class files refer to. -->
          <configuration>
            <failOnWarning>true</failOnWarning>
            <ignoreUnusedRuntime>true</ignoreUnusedRuntime>
            <ignoredUnusedDeclaredDependencies>
              <!-- Tests load these as services. -->
              <ignored>ch.qos.logback:logback-classic</ignored>
              <ignored>org.junit.jupiter:junit-jupiter-engine</ignored>
              <ignored>org.junit.platform:junit-platform-reporting</ignored>
              <!-- Its annotations exist only in source code. -->
              <ignored>io.soabase.record-builder:record-builder-core</ignored>
            </ignoredUnusedDeclaredDependencies>
            <!-- Ratis bundles a copy of JSpecify, so uses of one are attributed to the other. -->
            <ignoredDependencies>
              <ignored>org.jspecify:jspecify</ignored>
              <ignored>org.apache.ratis:ratis-thirdparty-misc</ignored>
            </ignoredDependencies>
            <!-- Test scope would also hide these from the libraries that need them at run time. -->
            <ignoredNonTestScopedDependencies>
              <ignored>org.scala-lang:scala-library</ignored>
              <ignored>org.apache.pekko:pekko-persistence-typed_${scala}</ignored>
            </ignoredNonTestScopedDependencies>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-jar-plugin</artifactId>
          <version>3.5.1</version>
          <configuration>
            <archive>
              <manifest>
                <!-- What the option version of every command tells. -->
                <addDefaultImplementationEntries>true</addDefaultImplementationEntries>
              </manifest>
            </archive>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-resources-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-install-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-clean-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.8.0</version>
        <executions>
          <execution>
            <goals>
              <goal>enforce</goal>
            </goals>
            <configuration>
              <rules>
                <requireMavenVersion>
                  <version>3.10</version>
                  <message>Belay is built with Maven 3.10 or newer. ./belay fetches it, if it can reach Maven Central or your mirror.</message>
                </requireMavenVersion>
                <requireJavaVersion>
                  <version>25</version>
                  <message>Belay is built with JDK 25 or newer. Set JAVA_HOME, or use ./belay, which fetches one by itself.</message>
                </requireJavaVersion>
                <banDuplicatePomDependencyVersions/>
                <!-- A version in this file must not be older than another library needs. -->
                <requireUpperBoundDeps/>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>com.diffplug.spotless</groupId>
        <artifactId>spotless-maven-plugin</artifactId>
        <version>3.12.0</version>
        <configuration>
          <java>
            <!-- This also removes unused imports. -->
            <googleJavaFormat>
              <version>2.0.0</version>
              <style>AOSP</style>
              <reflowLongStrings>false</reflowLongStrings>
            </googleJavaFormat>
          </java>
        </configuration>
        <executions>
          <execution>
            <phase>process-sources</phase>
            <goals>
              <goal>check</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <fork>true</fork>
          <parameters>true</parameters>
          <showWarnings>true</showWarnings>
          <compilerArgs>
            <arg>-Xlint:all,-processing,-serial,-classfile</arg>
            <!-- By default, 100 warnings in exempt files would hide those in new ones. -->
            <arg>-Xmaxwarns</arg>
            <arg>10000</arg>
            <arg>-XDcompilePolicy=simple</arg>
            <arg>--should-stop=ifError=FLOW</arg>
            <arg>-XDaddTypeAnnotationsToSymbol=true</arg>
            <arg>${belay.checks}</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.api=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.code=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.file=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.main=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.model=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.parser=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.processing=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.tree=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.util=ALL-UNNAMED</arg>
            <arg>-J--add-opens=jdk.compiler/com.sun.tools.javac.code=ALL-UNNAMED</arg>
            <arg>-J--add-opens=jdk.compiler/com.sun.tools.javac.comp=ALL-UNNAMED</arg>
            <arg>-J--sun-misc-unsafe-memory-access=allow</arg>
            <!-- A compiler is over before its own best code would pay: half the processor time. -->
            <arg>-J-XX:TieredStopAtLevel=1</arg>
            <arg>-J-XX:+UseSerialGC</arg>
            <arg>-J-Xms512m</arg>
            <!-- A young generation that fits the processor's cache saves about a seventh. -->
            <arg>-J-Xmn24m</arg>
            <arg>-J-XX:MaxTenuringThreshold=1</arg>
            <arg>-J-XX:+UseCompactObjectHeaders</arg>
            <arg>-J-XX:ReservedCodeCacheSize=128m</arg>
            <!-- Huge pages save about a tenth of the time in a VM. The second option hides the warning on a kernel without them. -->
            <arg>-J-XX:+UseTransparentHugePages</arg>
            <arg>-J-Xlog:pagesize=off</arg>
          </compilerArgs>
          <annotationProcessorPaths>
            <path>
              <groupId>com.google.errorprone</groupId>
              <artifactId>error_prone_core</artifactId>
              <version>2.54.0</version>
            </path>
            <path>
              <groupId>com.uber.nullaway</groupId>
              <artifactId>nullaway</artifactId>
              <version>0.14.4</version>
            </path>
            <path>
              <groupId>io.soabase.record-builder</groupId>
              <artifactId>record-builder-processor</artifactId>
              <version>${record-builder}</version>
            </path>
          </annotationProcessorPaths>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.7.0</version>
        <configuration>
          <!-- Most tests wait more than they compute, and what the optimizing compiler takes from them has elections time out. -->
          <argLine>-Xmx${belay.test.heap} ${belay.test.jit} -XX:+UseSerialGC -XX:+UseCompactObjectHeaders -XX:+UseTransparentHugePages -Xlog:pagesize=off -XX:+PerfDisableSharedMem --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow</argLine>
          <environmentVariables>
            <!-- The locale that the launcher gives Belay. In the C locale, Java accepts only ASCII file names. -->
            <LC_ALL>C.UTF-8</LC_ALL>
          </environmentVariables>
          <trimStackTrace>false</trimStackTrace>
          <properties>
            <configurationParameters>
              junit.platform.reporting.open.xml.enabled = true
              junit.platform.reporting.output.dir = ${project.build.directory}/times/unit-{uniqueNumber}
            </configurationParameters>
          </properties>
        </configuration>
        <executions>
          <!-- A test without a tag needs neither QEMU nor root. All others run in the profile "tagged". -->
          <execution>
            <id>default-test</id>
            <configuration>
              <groups>none()</groups>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- -Dbelay.tags=EXPRESSION also runs the tests with those JUnit tags: smoke, or a topic of src/test/topics.txt. -->
    <profile>
      <id>tagged</id>
      <activation>
        <property>
          <name>belay.tags</name>
        </property>
      </activation>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-surefire-plugin</artifactId>
            <executions>
              <execution>
                <id>tagged</id>
                <phase>integration-test</phase>
                <goals>
                  <goal>test</goal>
                </goals>
                <configuration>
                  <groups>${belay.tags}</groups>
                  <reportsDirectory>${project.build.directory}/surefire-reports/tagged</reportsDirectory>
                  <properties>
                    <!-- One test at a time: labs that run side by side starve each other. -->
                    <configurationParameters>
                      junit.jupiter.execution.parallel.enabled = false
                      junit.jupiter.tempdir.cleanup.mode.default = on_success
                      junit.platform.reporting.open.xml.enabled = true
                      junit.platform.reporting.output.dir = ${project.build.directory}/times/tagged
                    </configurationParameters>
                  </properties>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- Leaves out the tests without a tag. -->
    <profile>
      <id>only-tagged</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-surefire-plugin</artifactId>
            <executions>
              <execution>
                <id>default-test</id>
                <phase>none</phase>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
