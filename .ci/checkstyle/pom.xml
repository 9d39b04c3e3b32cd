<?xml version="1.0" encoding="UTF-8"?>
<!-- Runs Checkstyle on the paths in -Dfiles, for make lint-java. Debian's version cannot parse Java 25. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>lint</artifactId>
  <version>1</version>

  <dependencies>
    <dependency>
      <groupId>com.puppycrawl.tools</groupId>
      <artifactId>checkstyle</artifactId>
      <version>14.6.0</version>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <version>3.8.1</version>
        <configuration>
          <executable>${java.home}/bin/java</executable>
          <workingDirectory>${project.basedir}/../..</workingDirectory>
          <commandlineArgs>-cp %classpath com.puppycrawl.tools.checkstyle.Main -c .ci/checkstyle/rules.xml ${files}</commandlineArgs>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
