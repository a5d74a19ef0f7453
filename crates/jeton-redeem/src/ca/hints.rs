//! What to do about each error of a CA.

use jeton_core::failure::Failure;

use crate::ca::CaError;

/// The ways to go on if the CA of a PKI cannot certify jeton's CA.
const WITHOUT_THIS_CA: &str = "create a second root CA with `jeton ca new --dir DIR`, run `jeton ca \
                               trust DIR/ca.crt --openvpn FILE` with the server's configuration, \
                               and give `jeton setup` the option --pki DIR. Or, with a PKI of \
                               easy-rsa 3, hand out its own certificates: `jeton setup \
                               --certificates pki` (with `jeton init`, leave out --issue)";

impl From<CaError> for Failure {
    fn from(error: CaError) -> Self {
        let hint = match &error {
            CaError::ExpiredCrl(_) => {
                "start jeton where the CA's key is, so that it signs a new CRL; check this \
                 machine's clock"
            }
            CaError::FutureCrl(_) => {
                "check the clocks of this machine and of the machine that serves the links"
            }
            CaError::LinkedCrl(_) => "`realpath` prints it; the server can go on using the link",
            CaError::Key(error) => return Self::about_ca_key(error),
            CaError::Io { .. } => "check the path and its permissions",
            CaError::NoCertificate(_) => "expected `-----BEGIN CERTIFICATE-----` and what follows",
            CaError::NotAnAuthority(_) => {
                "name the ca.crt of the PKI; to answer a request with easy-rsa, use `./easyrsa \
                 sign-req ca NAME`"
            }
            CaError::Incomplete(_) => {
                "add the certificates of the CAs above it to that file; `jeton ca install` also takes \
                 them from further files"
            }
            CaError::PathLength(_)
            | CaError::KeyUsage { .. }
            | CaError::UnsupportedKey { .. }
            | CaError::UnknownSignature { .. } => WITHOUT_THIS_CA,
            CaError::SameName(_) => "choose another name: `jeton ca new --name NAME`",
            CaError::NotRenewed(_) => {
                "`jeton ca show` shows the old certificate; for another CA, name a new directory with \
                 --dir"
            }
            CaError::OtherKeyIdentifier { .. } => {
                "sign the request with `jeton ca sign`, or let the other tool set \
                 `subjectKeyIdentifier` to that value"
            }
            CaError::OtherIssuer(_) => "name the PKI of that CA with --parent",
            CaError::Expired { .. } => {
                "renew it first, because no certificate below it is valid any more: see \"Renew the \
                 root CA\" in the manual"
            }
            CaError::KeyAlgorithm(_) | CaError::OtherKey { .. } => {
                "the right key prints the same with `openssl pkey -pubout -in KEY` as the certificate \
                 with `openssl x509 -noout -pubkey -in CERTIFICATE`; --ca-key FILE names the key of a \
                 parent CA"
            }
            CaError::Request(_) => {
                "create it with `jeton ca new --request` or `jeton ca renew --request`"
            }
            CaError::ForeignCrl(_) => {
                "if the CA was replaced, use its new certificate here and wherever jeton runs"
            }
            CaError::NoCrl => "expected `-----BEGIN X509 CRL-----` and what follows",
            CaError::NameTooLong(..) => "choose a shorter name",
            CaError::Signature | CaError::Encoding(_) | CaError::Build(_) => {
                return Self::bug(&error);
            }
        };
        Self::new(&error, hint)
    }
}
