import{a,b,c}from"./chunk-P6Y6THRA.js";import"./chunk-DH2T7ZGB.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
