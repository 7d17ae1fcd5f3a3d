//! When a certificate ends: the one date of X.509 that operators have to know.

use crate::common::values::Time;
use rialto_base::types::Nanos;

const SEQUENCE: u8 = 0x30;
const UTC_TIME: u8 = 0x17;
const GENERALIZED_TIME: u8 = 0x18;
/// Version of the certificate, which the first version has not.
const VERSION: u8 = 0xA0;

/// When a certificate ends; `None` when it is not understood.
///
/// Source: RFC 5280, 4.1: Certificate { TBSCertificate { version?, serial, signature, issuer, validity, ... } }.
pub fn ends(der: &[u8]) -> Option<Nanos> {
    let (certificate, _) = inside(der, SEQUENCE)?;
    let (mut fields, _) = inside(certificate, SEQUENCE)?;
    let skipped = if fields.first() == Some(&VERSION) { 4 } else { 3 };
    for _ in 0..skipped {
        fields = element(fields)?.2;
    }
    let (validity, _) = inside(fields, SEQUENCE)?;
    let (_, _, after) = element(validity)?;
    let (tag, time, _) = element(after)?;
    let digits = std::str::from_utf8(time).ok()?.strip_suffix('Z')?;
    let digits = match tag {
        UTC_TIME if digits < "50" => format!("20{digits}"),
        UTC_TIME => format!("19{digits}"),
        GENERALIZED_TIME => digits.to_string(),
        _ => return None,
    };
    if digits.len() != 14 || !digits.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    let [year, month, day] = [&digits[..4], &digits[4..6], &digits[6..8]];
    let [hour, minute, second] = [&digits[8..10], &digits[10..12], &digits[12..]];
    Time::of(&format!("{year}-{month}-{day}T{hour}:{minute}:{second}Z")).map(|time| time.0)
}

/// Contents of an element with this tag, and what follows it.
fn inside(der: &[u8], tag: u8) -> Option<(&[u8], &[u8])> {
    element(der).filter(|(found, ..)| *found == tag).map(|(_, contents, rest)| (contents, rest))
}

/// Tag, contents, and what follows.
fn element(der: &[u8]) -> Option<(u8, &[u8], &[u8])> {
    let (&tag, rest) = der.split_first()?;
    let (&first, rest) = rest.split_first()?;
    let (length, rest) = match first {
        0..=0x7F => (usize::from(first), rest),
        0x81..=0x83 => {
            let (bytes, rest) = rest.split_at_checked(usize::from(first & 0x7F))?;
            (bytes.iter().fold(0, |length, byte| length << 8 | usize::from(*byte)), rest)
        }
        _ => return None,
    };
    let (contents, rest) = rest.split_at_checked(length)?;
    Some((tag, contents, rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio_rustls::rustls::pki_types::CertificateDer;
    use tokio_rustls::rustls::pki_types::pem::PemObject;

    /// Made by `openssl req -x509 -days`: the dates of years up to 2049 and of later ones have different forms.
    const TEN_YEARS: &str = "-----BEGIN CERTIFICATE-----
MIIBczCCARmgAwIBAgIUAu6aALbww6oX8m0KsWrjxFlUNBcwCgYIKoZIzj0EAwIw
DzENMAsGA1UEAwwEdGVzdDAeFw0yNjEyMjMxNzQyMTVaFw0zNjEyMjAxNzQyMTVa
MA8xDTALBgNVBAMMBHRlc3QwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAASvl49y
dbF0Y44QPahP8ikHhbbw7evg/eeQX1mDVh6xDGyWAduUN290wEc2nVVOnEfQHPO8
EQBC7pq8HS34FyD0o1MwUTAdBgNVHQ4EFgQUWXdOppL0X/jAocEv2rvIUOycie0w
HwYDVR0jBBgwFoAUWXdOppL0X/jAocEv2rvIUOycie0wDwYDVR0TAQH/BAUwAwEB
/zAKBggqhkjOPQQDAgNIADBFAiBCl60mne4uhlEvYXYVlvdJN1iuU2JFraBASa/2
p6uONAIhAOkLeRgwwV/XnQ2Le6Oi/9a2wQIPbpXTg9ynfLSJO2tp
-----END CERTIFICATE-----
";
    const UNTIL_2081: &str = "-----BEGIN CERTIFICATE-----
MIIBdTCCARugAwIBAgIUFAjD3AlDbl8PisPg9/h9XNeZhV4wCgYIKoZIzj0EAwIw
DzENMAsGA1UEAwwEdGVzdDAgFw0yNjEyMjMxNzQyMTVaGA8yMDgxMDkyNTE3NDIx
NVowDzENMAsGA1UEAwwEdGVzdDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABKzK
VIeXBVGqY6FUwOBEW7nXoWZEsvbkNjSSsa5D7BzFeT95XoPxz7puzFpDeOlMaf1H
Q5AlVoG9bWDW/nbbiZujUzBRMB0GA1UdDgQWBBR1I9A0ompKk+zHfERhzU5STnnl
RTAfBgNVHSMEGDAWgBR1I9A0ompKk+zHfERhzU5STnnlRTAPBgNVHRMBAf8EBTAD
AQH/MAoGCCqGSM49BAMCA0gAMEUCIAwxYbzUSnDuMo95J7zgs6FDusrmswl2lrey
gpyK3+2oAiEAn1IX9zuXC3BXkZPXy+PkEtEnHyaCrA+9iPycU1E7C7s=
-----END CERTIFICATE-----
";

    fn of(pem: &str) -> Vec<u8> {
        CertificateDer::from_pem_slice(pem.as_bytes()).unwrap().to_vec()
    }

    #[test]
    fn both_forms_of_dates() {
        let told = |pem| Time(ends(&of(pem)).unwrap()).to_string();
        assert_eq!(told(TEN_YEARS), "2036-12-20T17:42:15Z");
        assert_eq!(told(UNTIL_2081), "2081-09-25T17:42:15Z");
    }

    #[test]
    fn whatever_it_is_not_is_not_known() {
        let whole = of(TEN_YEARS);
        for length in 0..whole.len() {
            assert_eq!(ends(&whole[..length]), None);
        }
        assert_eq!(ends(&[SEQUENCE; 64]), None);
    }
}
