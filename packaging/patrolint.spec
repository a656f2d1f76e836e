# `packaging/packages` makes the files, and defines the names that are used here.
%global _binary_payload w9.gzdio
%global _build_id_links none
%global _buildhost localhost
%global _rpmfilename %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm
%global __os_install_post %{nil}
%global clamp_mtime_to_source_date_epoch 1
%global use_source_date_epoch_as_buildtime 1

Name: patrolint
Version: %{own_version}
Release: 1
Summary: %{own_summary}
License: MIT OR Apache-2.0
Group: Applications/Databases
URL: %{repository}
# The program is static.
AutoReqProv: no

%description
%{own_description}

%install
cp -a %{tree}/. %{buildroot}

%files
/usr/bin/patrolint
/usr/share/bash-completion/completions/patrolint
/usr/share/fish/vendor_completions.d/patrolint.fish
/usr/share/zsh/site-functions/_patrolint
%doc /usr/share/doc/patrolint
%doc /usr/share/man/man1/*

%changelog
* %{day} %{packager} - %{version}-1
- See CHANGELOG.md in the sources.
